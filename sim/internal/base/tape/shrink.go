package tape

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
)

// rapid does not tell which words belong to which part of a value. But to decode costs much less than to run. So the
// shrinker tries many edits, and runs only those that give a new value.

type shrinker struct {
	ctx    context.Context
	decode Decoder
	fails  func(Tape) bool

	best   Tape
	value  fingerprint // of its value
	passed map[fingerprint]bool
}

// Shrink calls fails with ever simpler tapes until ctx ends, and goes on from each for which that is true.
func (decode Decoder) Shrink(ctx context.Context, t Tape, fails func(Tape) bool) {
	if ctx.Err() != nil {
		return
	}
	value, t, err := decode.Extend(t, Zero, MostZeros)
	if err != nil {
		return
	}
	s := &shrinker{ctx, decode, fails, t, decode.fingerprint(value, t), map[fingerprint]bool{}}
	for before := (fingerprint{}); before != s.value && s.hasTime(); {
		before = s.value
		s.zeroBlocks()
		s.removeWords()
		s.lowerWords()
	}
}

// hasTime is in the condition of each loop, because even an edit that is not tried copies the tape.
func (s *shrinker) hasTime() bool { return s.ctx.Err() == nil }

// A fit says which tapes are worth a run.
type fit bool

const (
	anyLength fit = false
	exact     fit = true // the generator reads it to its very end, so the edit has probably changed one part of the value
)

// try makes a tape the best if it is simpler, and gives the same value or one that fails.
func (s *shrinker) try(t Tape, want fit) bool {
	if !s.hasTime() {
		return false
	}
	padded := slices.Concat(t, Tape{0}) // a rejection of the last word would look like an overrun
	value, read, err := s.decode(padded)
	if err != nil || want == exact && read != len(t) {
		return false
	}
	t = padded[:read]
	isSimpler := cmp.Or(len(t)-len(s.best), slices.Compare(t, s.best)) < 0
	text := s.decode.fingerprint(value, t)
	if !isSimpler || s.passed[text] {
		return false
	}
	if text != s.value && !s.fails(t) {
		s.passed[text] = true
		return false
	}
	s.best, s.value = t, text
	return true
}

// zeroBlocks sets ever smaller parts of the tape to zero. That ends a list early, or makes many of its elements simple.
func (s *shrinker) zeroBlocks() {
	for size := len(s.best); size > 1; size /= 2 {
		for i := 0; i < len(s.best) && s.hasTime(); i += size {
			t := slices.Clone(s.best)
			clear(t[i:min(i+size, len(t))])
			s.try(t, anyLength)
		}
	}
}

// removeWords takes elements out of lists.
func (s *shrinker) removeWords() {
	const longest = 32
	for i := 0; i < len(s.best) && s.hasTime(); i++ {
		// An element begins with the word that says "more".
		for n := longest; n > 0 && s.best[min(i, len(s.best)-1)] != 0 && s.hasTime(); n-- {
			if i+n <= len(s.best) && n < len(s.best) && s.try(slices.Concat(s.best[:i], s.best[i+n:]), exact) {
				n = longest + 1
			}
		}
	}
}

// lowerWords bisects for the least value of each word. Equal words are lowered together first, because several operations
// may have to name the same thing.
func (s *shrinker) lowerWords() {
	for i := 0; i < len(s.best) && s.hasTime(); i++ {
		s.dropUnreadBits(i)
	}
	for i := 0; i < len(s.best) && s.hasTime(); i++ {
		word := s.best[i]
		if word == 0 || s.try(s.with(i, 0), anyLength) {
			continue
		}
		if slices.Contains(s.best[i+1:], word) {
			original := s.best
			s.bisect(word, func(lower uint64) Tape { return replaced(original, word, lower) })
		}
		s.bisect(s.best[i], func(lower uint64) Tape { return s.with(i, lower) })
	}
}

// bisect stops at the highest bits of a large word, which stands for a fraction.
func (s *shrinker) bisect(high uint64, edit func(lower uint64) Tape) {
	for low := uint64(0); high-low > high>>24 && s.hasTime(); {
		middle := low + (high-low)/2
		if s.try(edit(middle), exact) {
			high = middle
		} else {
			low = middle + 1
		}
	}
}

// dropUnreadBits is needed because rapid reads only the low bits of a word. With the others, lower does not mean simpler.
func (s *shrinker) dropUnreadBits(i int) {
	word := s.best[i]
	for n := 0; n < bits.Len64(word) && s.hasTime(); n++ {
		if n > 0 && word>>(n-1)&1 == 0 { // the same as with a bit less
			continue
		}
		masked := s.with(i, word&(1<<n-1))
		value, read, err := s.decode(masked)
		if err == nil && read == len(masked) && s.decode.fingerprint(value, masked) == s.value {
			s.best = masked
			return
		}
	}
}

func (s *shrinker) with(i int, word uint64) Tape {
	t := slices.Clone(s.best)
	t[i] = word
	return t
}

func replaced(t Tape, old, word uint64) Tape {
	t = slices.Clone(t)
	for i := range t {
		if t[i] == old {
			t[i] = word
		}
	}
	return t
}
