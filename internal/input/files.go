package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf16"
	"unicode/utf8"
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

// Text returns b as UTF-8 without a byte order mark. See NewReader.
func Text(b []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(b))) }

// NewReader returns the text of r as UTF-8 without a byte order mark. It recognises UTF-16, which
// Windows PowerShell writes, by its mark or by a first character in ASCII.
func NewReader(r io.Reader) *bufio.Reader {
	const mark = "\ufeff"
	text := bufio.NewReader(r)
	if head, _ := text.Peek(2); len(head) == 2 {
		for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			first := order.Uint16(head)
			if first == '\ufeff' || 0 < first && first < utf8.RuneSelf {
				text = bufio.NewReader(&utf16Reader{source: text, order: order})
				break
			}
		}
	}
	if head, _ := text.Peek(len(mark)); string(head) == mark {
		text.Discard(len(mark))
	}
	return text
}

var errUTF16 = errors.New("the text begins as UTF-16, but is not valid UTF-16: save it as UTF-8")

// A utf16Reader converts UTF-16 to UTF-8. Invalid input is an error, because a replacement
// character would silently change a key.
type utf16Reader struct {
	source  io.Reader
	order   binary.ByteOrder
	unit    [2]byte
	decoded bytes.Buffer
	err     error
}

func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.err == nil && u.decoded.Len() < len(p) {
		var r rune
		if r, u.err = u.readRune(); u.err == nil {
			u.decoded.WriteRune(r)
		}
	}
	if u.decoded.Len() == 0 {
		return 0, u.err
	}
	return u.decoded.Read(p)
}

func (u *utf16Reader) readRune() (rune, error) {
	first, err := u.readUnit()
	if err != nil || !utf16.IsSurrogate(first) {
		return first, err
	}
	second, err := u.readUnit()
	r := utf16.DecodeRune(first, second)
	if err != nil || r == utf8.RuneError {
		return 0, errUTF16
	}
	return r, nil
}

func (u *utf16Reader) readUnit() (rune, error) {
	_, err := io.ReadFull(u.source, u.unit[:])
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errUTF16
	}
	return rune(u.order.Uint16(u.unit[:])), err
}
