package timeline

import (
	"fmt"
	"time"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
)

// LateRelease describes the release that has deleted a key of a lease while its holder still relied on that key. That
// happens to a lock which uses one owner value for several attempts. It returns "" if the key lifetime has ended in another
// way.
func LateRelease(h *history.History, l invariants.Lease, b invariants.KeyLifetime) string {
	if b.Ends != invariants.Freed || b.Owner != l.Owner || b.To >= l.TrustEnds {
		return ""
	}
	step, _ := event.Removal(h, event.Value{Node: b.Node, Key: b.Key, Owner: b.Owner, From: b.From, To: b.To})
	if step == 0 || !followsWinningAcquire(h, l, step) {
		return ""
	}
	release := &h.All[step-1]
	text := "deleted by a release of " + h.Scenario.Clients[release.Client].Name
	for i := range h.All[:step] {
		if e := &h.All[i]; e.Kind == history.Sent && event.MessageOf(e) == event.MessageOf(release) {
			return text + fmt.Sprintf(", sent at %v", time.Duration(e.At).Round(time.Microsecond))
		}
	}
	return text
}

// followsWinningAcquire reports whether the server of a step has executed, before that step, the acquire of the attempt that
// got the lease. A release before that acquire only cleans up after an earlier attempt.
func followsWinningAcquire(h *history.History, l invariants.Lease, step int) (follows bool) {
	for i := 0; i < len(h.All); i++ {
		e := &h.All[i]
		if h.Text(e.Owner) != l.Owner {
			continue
		}
		switch {
		case e.Kind == history.Granted && e.At >= l.Granted:
			return follows || i < step
		case e.Kind == history.Asked && lockop.Acquires(e.Op):
			follows = false
		case e.Kind == history.Executed && lockop.Acquires(e.Op) && e.Node == h.All[step-1].Node && i < step:
			follows = true
		}
	}
	return h.All[step-1].At > l.Granted
}
