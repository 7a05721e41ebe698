package belief

import (
	"sync/atomic"
	"time"

	"driftlock/sim/internal/run/racedetector"
)

// A Claim is a lock that a process believes it has.
type Claim struct {
	Key   string
	Owner string
	Until time.Time // zero: until it calls Drops
	Fence uint64
}

// claims has the claims of one process. Its goroutines, such as a holder and its watchdog, also use them without a turn, so
// each change makes a new list. The race detector sees none of this: it would order those goroutines, and miss their races.
type claims struct{ list atomic.Pointer[[]Claim] }

// Put adds a claim, in place of any other on its key.
func (h *Holder) Put(c Claim) { h.claims.replace(c.Key, c) }

// replace removes the claim on key, and adds others.
//
//go:norace
func (cs *claims) replace(key string, added ...Claim) {
	racedetector.IgnoreSync()
	defer racedetector.ResumeSync()
	for isStored := false; !isStored; {
		old, list := cs.list.Load(), added
		if old != nil {
			for _, c := range *old {
				if c.Key != key {
					list = append(list, c)
				}
			}
		}
		isStored = cs.list.CompareAndSwap(old, &list)
	}
}

// ClaimOn returns a copy of the process's claim about key, or nil.
//
//go:norace
func (h *Holder) ClaimOn(key string) *Claim {
	racedetector.IgnoreSync()
	list := h.claims.list.Load()
	racedetector.ResumeSync()
	if list == nil {
		return nil
	}
	for _, c := range *list {
		if c.Key == key {
			return new(c)
		}
	}
	return nil
}

// Forget ends the process's claim about key.
func (h *Holder) Forget(key string) {
	if h.ClaimOn(key) != nil {
		h.claims.replace(key)
	}
}
