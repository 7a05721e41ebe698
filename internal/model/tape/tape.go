// Package tape has the random words from which a generator makes a value. A generator gives a simpler value for fewer and
// lower words. So a value is shrunk by edits of its tape, and always stays one that the generator can make.
package tape

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Tape is a list of random words.
type Tape []uint64

// String returns the words in hexadecimal, as a scenario has them.
func (t Tape) String() string { return strings.Trim(fmt.Sprintf("%x", []uint64(t)), "[]") }

// Parse is the inverse of String.
func Parse(text string) (t Tape, _ error) {
	for field := range strings.FieldsSeq(text) {
		word, err := strconv.ParseUint(field, 16, 64)
		if err != nil {
			return nil, fmt.Errorf("%.40q is no hexadecimal number of up to 16 digits", field)
		}
		t = append(t, word)
	}
	return t, nil
}

// A Decoder runs a generator, and returns its value and how many words of the tape it has read.
type Decoder func(Tape) (value any, read int, err error)

// A Decoder returns these errors, or that of a generator which has panicked.
var (
	ErrShort    = errors.New("the generator's value is too large")
	ErrRejected = errors.New("the generator rejects nearly all of its values")
)

const maxWords = 1 << 18

// Extend decodes a tape, and adds words for as long as it is too short. It returns the words that were read.
func (decode Decoder) Extend(t Tape, next func() uint64) (value any, _ Tape, err error) {
	t = slices.Clip(t)
	for more := 8; len(t) < maxWords; more = 2 * len(t) {
		for range more {
			t = append(t, next())
		}
		if value, read, err := decode(t); err != ErrShort {
			return value, t[:read], err
		}
	}
	return nil, nil, ErrShort
}

// Zero returns the word that gives the simplest values.
func Zero() uint64 { return 0 }
