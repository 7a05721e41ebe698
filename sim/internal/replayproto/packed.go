package replayproto

// A packed scenario is the text of a scenario file as one word, which a test prints for those who have only its log. Later
// releases read it for as long as they read the file. It has no quotes, so no shell and no JSON log changes it, and it has a
// checksum, so a part of it is refused. It has no slash and no dot either, so Locate finds no test for it.

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"driftlock/internal/textio/cmdline"
	"driftlock/internal/textio/textfile"
	"driftlock/sim/scenario"
)

// PackedName stands for a packed scenario in a message, because the word itself is too long.
const PackedName = "the packed scenario"

// IsPacked reports whether an argument is meant as a packed scenario.
func IsPacked(word string) bool { return strings.HasPrefix(word, cmdline.PackedPrefix) }

var errDamaged = errors.New(PackedName + " is incomplete or damaged: copy all of it from the log")

// ShortName returns what a message calls a scenario file or a packed scenario.
func ShortName(name string) string {
	if IsPacked(name) {
		return PackedName
	}
	return name
}

var notBase64 = regexp.MustCompile(`[^\w-]`)

// Tidy removes from a packed scenario what a log or a message may have added: spaces, line breaks, and a final dot. The
// checksum guards the rest.
func Tidy(word string) string {
	return cmdline.PackedPrefix + notBase64.ReplaceAllString(strings.TrimPrefix(word, cmdline.PackedPrefix), "")
}

// Pack returns a scenario as one word.
func Pack(sc scenario.Scenario) string {
	text := jsontext.Value(sc.AppendJSON(nil))
	text.Compact() // after an error, the text is only longer
	var packed bytes.Buffer
	w, _ := zlib.NewWriterLevel(&packed, zlib.BestCompression) // the level is valid, and a buffer takes every write
	w.Write(text)
	w.Close()
	return cmdline.PackedPrefix + base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// Unpack reads what Pack has returned. It has the limits and the checks of a file.
func Unpack(word string) (scenario.Scenario, error) {
	packed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(Tidy(word), cmdline.PackedPrefix))
	if err != nil {
		return scenario.Scenario{}, errDamaged
	}
	r, err := zlib.NewReader(bytes.NewReader(packed))
	if err != nil {
		return scenario.Scenario{}, errDamaged
	}
	text, err := textfile.ReadAll(r)
	if errors.Is(err, textfile.ErrTooLarge) {
		return scenario.Scenario{}, fmt.Errorf("%s: %w", PackedName, err)
	}
	if err != nil {
		return scenario.Scenario{}, errDamaged
	}
	return scenario.Parse(PackedName, text)
}
