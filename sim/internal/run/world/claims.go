package world

import (
	"sync/atomic"
	"time"

	"driftlock/sim/internal/run/racedetector"
)

// A claim is a lock that a process believes it has.
type claim struct {
	key   string
	owner string
	until time.Time // zero: until it calls Drops
	fence uint64
}

// claims has the claims of one process. Its goroutines, such as a holder and its watchdog, also use them without a turn, so
// each change makes a new list. The race detector sees none of this: it would order those goroutines, and miss their races.
type claims struct{ list atomic.Pointer[[]claim] }

// put adds a claim, in place of any other on its key.
func (cs *claims) put(c claim) { cs.replace(c.key, c) }

// replace removes the claim on key, and adds others.
//
//go:norace
func (cs *claims) replace(key string, added ...claim) {
	racedetector.IgnoreSync()
	defer racedetector.ResumeSync()
	for isStored := false; !isStored; {
		old, list := cs.list.Load(), added
		if old != nil {
			for _, c := range *old {
				if c.key != key {
					list = append(list, c)
				}
			}
		}
		isStored = cs.list.CompareAndSwap(old, &list)
	}
}

// claimOn returns a copy of the process's claim about key, or nil.
//
//go:norace
func (p *Process) claimOn(key string) *claim {
	racedetector.IgnoreSync()
	list := p.claims.list.Load()
	racedetector.ResumeSync()
	if list == nil {
		return nil
	}
	for _, c := range *list {
		if c.key == key {
			return new(c)
		}
	}
	return nil
}

// forget ends the process's claim about key.
func (p *Process) forget(key string) {
	if p.claimOn(key) != nil {
		p.claims.replace(key)
	}
}
