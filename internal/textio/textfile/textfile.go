// Package textfile reads the files that people edit: with a byte order mark, in UTF-16, and as JSON with comments.
package textfile

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"github.com/tidwall/jsonc"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxSize is the size of the largest input that is read into memory as a whole.
const MaxSize = 8 << 20

// ErrTooLarge is the error for input past MaxSize.
var ErrTooLarge = errors.New("too large: the limit is 8 MiB")

// ReadAll is io.ReadAll, but stops with ErrTooLarge after MaxSize bytes.
func ReadAll(r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if len(text) > MaxSize {
		return nil, ErrTooLarge
	}
	return text, err
}

// ReadFile is os.ReadFile with the limit of ReadAll. Its errors name the file.
func ReadFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := ReadAll(f)
	if errors.Is(err, ErrTooLarge) {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, err
}

// NewReader returns the text of r as UTF-8. It reads UTF-16 after a byte order mark, as Windows PowerShell writes it.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// ErrConflict is the error for a file in which a merge has left its markers.
var ErrConflict = errors.New("the file has a merge conflict. If each branch has saved a failure as TestX.json, keep both: " +
	`in its folder, run "git show :3:./TestX.json > TestX+theirs.json" and "git checkout --ours TestX.json"`)

var conflictMarker = regexp.MustCompile(`(?m)^<<<<<<< `)

// JSON returns b as standard JSON. Comments and trailing commas become spaces, so a decoder's errors keep their lines.
func JSON(b []byte) ([]byte, error) {
	text, err := ReadAll(NewReader(bytes.NewReader(b)))
	if err != nil {
		return nil, err
	}
	text = jsonc.ToJSON(text)
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("empty: JSON is expected")
	}
	if marker := conflictMarker.FindIndex(text); marker != nil {
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(text[:marker[0]], []byte("\n")), ErrConflict)
	}
	if err := CheckDepth(text); err != nil {
		return nil, err
	}
	return text, nil
}

// maxDepth is how deep the JSON decoder lets lists and objects nest. Its own error does not name the number.
const maxDepth = 10_000

// CheckDepth refuses JSON that nests too deeply. It leaves any other mistake to the decoder.
func CheckDepth(text []byte) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(text))
	for {
		if next := d.PeekKind(); d.StackDepth() == maxDepth && (next == '[' || next == '{') {
			return fmt.Errorf("nested too deeply: the limit is %d levels", maxDepth)
		}
		if _, err := d.ReadToken(); err != nil {
			return nil
		}
	}
}
