// Package tape has the random words from which a generator makes a value. A generator gives a simpler value for fewer and
// lower words. So a value is shrunk by edits of its tape, and always stays one that the generator can make.
package tape

import (
	"errors"
	"slices"
)

// A Tape is a list of random words.
type Tape []uint64

// A Decoder runs a generator, and returns its value and how many words of the tape it has read.
type Decoder func(Tape) (value any, read int, err error)

// A Decoder returns these errors, or that of a generator which has panicked.
var (
	ErrShort    = errors.New("the generator's value is too large")
	ErrRejected = errors.New("the generator rejects nearly all of its values")
)

// These bound the words that Extend adds. A byte takes three. A generator that draws until it gets another value never ends
// on zeros, so those have the lower bound.
const (
	MostRandom = 1 << 22
	MostZeros  = 1 << 18
)

// Extend decodes a tape, and adds up to about most words for as long as it is too short. It returns the words that were read.
func (decode Decoder) Extend(t Tape, next func() uint64, most int) (value any, _ Tape, err error) {
	t = slices.Clip(t)
	for more, limit := 8, len(t)+most; len(t) < limit; more = 2 * len(t) {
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
