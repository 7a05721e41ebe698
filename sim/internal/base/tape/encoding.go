package tape

import (
	"fmt"
	"iter"
	"strconv"
	"strings"

	"driftlock/sim/internal/base/prng"
)

// This file writes tapes as a scenario has them. A field is a word in hexadecimal, or a run: "1f*100" is 100 times the word
// 1f, and "1f~100" is the first 100 words of the random stream with the key 1f. A value that was drawn and not shrunk is one
// such run, however large it is.

const (
	repeats, streams = "*", "~"

	// shortestRun keeps the tapes of small values plain.
	shortestRun = 16

	// longestTape bounds what a file may ask for.
	longestTape = 4 * MostRandom
)

// String returns the text of a tape.
func (t Tape) String() string {
	var fields []string
	for len(t) > 0 {
		field, n := strconv.FormatUint(t[0], 16), 1
		key := keyOf(t[0])
		if same := t.prefix(func() uint64 { return t[0] }); same >= shortestRun {
			field, n = fmt.Sprint(field, repeats, same), same
		} else if random := t.prefix(new(prng.NewStream(key)).Next); random >= shortestRun {
			field, n = fmt.Sprintf("%x%s%d", key, streams, random), random
		}
		fields, t = append(fields, field), t[n:]
	}
	return strings.Join(fields, " ")
}

// prefix returns how many words at the beginning are those of next.
func (t Tape) prefix(next func() uint64) (n int) {
	for n < len(t) && t[n] == next() {
		n++
	}
	return n
}

// keyOf returns the key of the prng.Stream that begins with a word. It undoes each step of SplitMix64.
func keyOf(word uint64) uint64 {
	word = (word ^ word>>31 ^ word>>62) * 0x319642b2d24d8ec3
	word = (word ^ word>>27 ^ word>>54) * 0x96de1b173f119089
	return (word ^ word>>30 ^ word>>60) - 0x9e3779b97f4a7c15
}

// A run is one field.
type run struct {
	word     uint64
	count    int
	isStream bool
}

// runs yields the fields of a text, and ends after an error.
func runs(text string) iter.Seq2[run, error] {
	return func(yield func(run, error) bool) {
		total := 0
		for field := range strings.FieldsSeq(text) {
			r, err := parseRun(field)
			if total += r.count; err == nil && total > longestTape {
				err = fmt.Errorf("it has more than %d words", longestTape)
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

func parseRun(field string) (run, error) {
	r, digits := run{count: 1}, field
	if i := strings.IndexAny(field, repeats+streams); i >= 0 {
		count, err := strconv.Atoi(field[i+1:])
		if err != nil || count < 1 || count > longestTape {
			return run{}, fmt.Errorf("%.40q must end in a count from 1 to %d", field, longestTape)
		}
		r.count, r.isStream, digits = count, field[i:i+1] == streams, field[:i]
	}
	var err error
	if r.word, err = strconv.ParseUint(digits, 16, 64); err != nil {
		return run{}, fmt.Errorf("%.40q is no hexadecimal number of up to 16 digits", digits)
	}
	return r, nil
}

// Check returns the error that Parse would, without the memory for the words.
func Check(text string) error {
	for _, err := range runs(text) {
		if err != nil {
			return err
		}
	}
	return nil
}

// Parse is the inverse of String.
func Parse(text string) (t Tape, _ error) {
	for r, err := range runs(text) {
		if err != nil {
			return nil, err
		}
		random := prng.NewStream(r.word)
		for range r.count {
			if r.isStream {
				t = append(t, random.Next())
			} else {
				t = append(t, r.word)
			}
		}
	}
	return t, nil
}
