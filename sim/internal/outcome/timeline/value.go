package timeline

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/history"
)

// wayOfValue follows a wrong value backwards from the request whose check has failed: the read by which its handler has got the
// value, the write that has stored it, and the read by which that writer had got it. Some requests may be nil.
func (k *ranking) wayOfValue(checked *Request) []*Request {
	read := k.likeliestRead(checked, checked.Returned.Step)
	if read == nil {
		return nil
	}
	write := k.source(read)
	if write == nil || write.For == nil {
		return []*Request{read, write}
	}
	return []*Request{read, write, write.For, k.likeliestRead(write.For, write.Step)}
}

// likeliestRead returns the successful read of a handler before some step whose reply has most of the clues, or else the longest
// reply. It is nil if there is none.
func (k *ranking) likeliestRead(outer *Request, step int) (best *Request) {
	cluesIn := func(r *Request) (letters int) {
		for _, word := range wordsOf(r.Reply) {
			if _, isClue := slices.BinarySearch(k.clueWords, word); isClue && len(word) > 1 {
				letters += len(word)
			}
		}
		return letters
	}
	for _, r := range k.before {
		isRead := !r.Writes && r.Result == history.Succeeded && len(r.Access.Reads.Names()) > 0
		if !isRead || r.For != outer || r.Step >= step {
			continue
		}
		if best == nil || cmp.Or(cluesIn(r)-cluesIn(best), len(r.Reply)-len(best.Reply)) >= 0 {
			best = r
		}
	}
	return best
}
