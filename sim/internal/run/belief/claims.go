package belief

import (
	"sync/atomic"
	"time"

	"driftlock/sim/internal/goruntime/racedetector"
)

// A Claim is a lock that a process believes it has.
type Claim struct {
	Key   string
	Owner string
	Until time.Time // zero: until it calls Drops
	Fence uint64

	// FormerFence is the fencing token of the claim that Process.Holds has replaced with this one, or 0.
	FormerFence uint64
}

// claims has the claims of one process, by key. Its goroutines, such as a holder and its watchdog, also use them
// without a turn. The race detector must see none of this: it would order those goroutines, and miss their races. That
// rules out a map with a mutex, so this is a hash trie that only grows.
type claims struct{ root atomic.Pointer[claimNode] }

// A claimNode belongs to one key for good. Each two bits of another key's hash choose a child.
type claimNode struct {
	key      string
	claim    atomic.Pointer[Claim] // nil if the process has none
	children [4]atomic.Pointer[claimNode]
}

// slot returns where the claim on a key is stored.
//
//go:norace
func (cs *claims) slot(key string) *atomic.Pointer[Claim] {
	hash := uint64(0)
	for i := range len(key) {
		hash = (hash + uint64(key[i]) + 1) * 0x9e3779b97f4a7c15 // this odd number spreads each byte over the high bits
	}
	for link := &cs.root; ; hash <<= 2 {
		if link.Load() == nil {
			link.CompareAndSwap(nil, &claimNode{key: key})
		}
		node := link.Load()
		if node.key == key {
			return &node.claim
		}
		link = &node.children[hash>>62]
	}
}

// Put adds a claim, in place of any other on its key.
//
//go:norace
func (h *Holder) Put(c Claim) {
	racedetector.IgnoreSync()
	defer racedetector.ResumeSync()
	h.claims.slot(c.Key).Store(&c)
}

// ClaimOn returns a copy of the process's claim about key, or nil.
//
//go:norace
func (h *Holder) ClaimOn(key string) *Claim {
	racedetector.IgnoreSync()
	defer racedetector.ResumeSync()
	if h.claims.root.Load() == nil { // most processes never call Holds
		return nil
	}
	if c := h.claims.slot(key).Load(); c != nil {
		return new(*c)
	}
	return nil
}

// Forget ends the process's claim about key.
//
//go:norace
func (h *Holder) Forget(key string) {
	if h.ClaimOn(key) == nil {
		return
	}
	racedetector.IgnoreSync()
	defer racedetector.ResumeSync()
	h.claims.slot(key).Store(nil)
}
