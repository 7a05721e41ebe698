package belief

import (
	"slices"
	"strings"

	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// An attemptIndex has the locks that processes have wanted and their attempts, as of some event. A waiter makes thousands of
// attempts, so a search of the history for each would take quadratic time.
type attemptIndex struct {
	wanted map[event.Process][]string
	asked  map[indexedAttempt]bool
	seen   map[string]bool // the owner values of attempts and grants
	events int
}

type indexedAttempt struct {
	by         event.Process
	key, owner string
}

func (x *attemptIndex) catchUp(h *history.History) {
	if x.asked == nil {
		x.wanted, x.asked = map[event.Process][]string{}, map[indexedAttempt]bool{}
		x.seen = map[string]bool{}
	}
	for ; x.events < h.Len(); x.events++ {
		switch e := &h.All[x.events]; e.Kind {
		case history.Wanted:
			by := event.ProcessOf(e)
			x.wanted[by] = append(x.wanted[by], h.Text(e.Key))
		case history.Granted:
			x.seen[h.Text(e.Owner)] = true
		case history.Asked:
			x.seen[h.Text(e.Owner)] = true
			x.asked[indexedAttempt{event.ProcessOf(e), h.Text(e.Key), h.Text(e.Owner)}] = true
		}
	}
}

// IsNewAttempt reports whether a request is the first of an attempt at a lock that the process has wanted.
// IsRedlock says that package redlock has made its owner value.
func (h *Holder) IsNewAttempt(req *redlock.Request, isRedlock bool) bool {
	x, by := &h.tracker.attempts, h.id
	x.catchUp(&h.tracker.cluster.History)
	// A redlock makes one attempt with each value, whatever the key's name on a server. With fencing tokens, its first
	// SET NX is a backfill.
	if isRedlock && x.seen[req.Owner] {
		return false
	}
	for _, key := range slices.Backward(x.wanted[by]) {
		if strings.Contains(req.Key, key) { // the lock may add a prefix
			return !x.asked[indexedAttempt{by, req.Key, req.Owner}]
		}
	}
	return false
}
