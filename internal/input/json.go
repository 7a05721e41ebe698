package input

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
)

// JSON returns b as standard JSON. It decodes b as Text does, and blanks out comments (//, /* */
// and #) and trailing commas, so that a decoder's errors keep their line numbers. Any other
// mistake is left for the decoder to report.
//
// It builds no syntax tree: a recursive parser such as hujson overflows the stack on a few
// megabytes of "[".
func JSON(b []byte) ([]byte, error) {
	if len(b) > MaxSize {
		return nil, ErrTooLarge
	}
	text, err := Text(b)
	if err != nil {
		return nil, err
	}
	var previous byte // the first byte of the last token
	comma := -1       // where the last token is, if it is a comma after a value
	for i := 0; i < len(text); {
		n, closed := commentLength(text[i:])
		if !closed {
			return nil, fmt.Errorf("line %d: this comment has no closing */", Line(text, i))
		}
		blank(text[i : i+n])
		c := text[i]
		if strings.IndexByte(" \t\r\n", c) >= 0 {
			i++
			continue
		}
		if comma >= 0 && (c == '}' || c == ']') {
			text[comma] = ' '
		}
		comma = -1
		if c == ',' && strings.IndexByte("[{,:", previous) < 0 {
			comma = i
		}
		previous = c
		i += tokenLength(text[i:])
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("empty: JSON is expected")
	}
	return text, nil
}

// Line returns the number of the line that has the byte at offset, counted from 1.
func Line(text []byte, offset int) int { return 1 + bytes.Count(text[:offset], []byte("\n")) }

// commentLength returns the length of the comment with which text begins, or 0.
func commentLength(text []byte) (n int, closed bool) {
	switch {
	case bytes.HasPrefix(text, []byte("/*")):
		body, _, closed := bytes.Cut(text[2:], []byte("*/"))
		return len(body) + len("/**/"), closed
	case bytes.HasPrefix(text, []byte("//")), text[0] == '#':
		if end := bytes.IndexAny(text, "\r\n"); end >= 0 {
			return end, true
		}
		return len(text), true
	}
	return 0, true
}

// tokenLength returns the length of the string with which text begins, or 1.
func tokenLength(text []byte) int {
	if text[0] != '"' {
		return 1
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

func blank(text []byte) {
	for i, c := range text {
		if c != '\n' {
			text[i] = ' '
		}
	}
}
