package invariants

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// A run in which nobody gets the lock usually shows nothing. This file finds the exception: a client asks for a TTL of
// 10s, its quorum takes 12s, and Acquire returns ErrValidityExpired. Such a run shows that the lock has done its job.

// RightRefusal says that the lock has refused a quorum which came too late, or returns "".
func RightRefusal(h *history.History) string {
	for i := range h.All {
		refused := &h.All[i]
		if refused.Kind != history.Refused || event.Refusal(refused) != history.RefusedTooLate {
			continue
		}
		took, ttl := lastAttempt(h, i)
		validity := time.Duration(h.Scenario.Lock.Trust(clock.Duration(ttl)))
		if needed := max(time.Duration(h.Scenario.Lock.MinValidity), 1); ttl > 0 && validity-took < needed {
			const text = "The lock rightly refused %s: its quorum took %v, which left too little of a validity of %v."
			return fmt.Sprintf(text, h.Scenario.Clients[refused.Client].Name, took.Round(time.Microsecond), validity)
		}
	}
	return ""
}

// lastAttempt returns how long the attempt before a refusal has waited, on its client's clock, and the TTL that it asked for.
// Both are 0 if the history lacks them.
func lastAttempt(h *history.History, refused int) (took, ttl time.Duration) {
	var release *history.Event // with which the attempt has ended
	for i := range slices.Backward(h.All[:refused]) {
		e := &h.All[i]
		isOwn := e.Kind == history.Asked && event.ProcessOf(e) == event.ProcessOf(&h.All[refused])
		switch {
		case release == nil && isOwn && e.Op == redlock.OpRelease:
			release = e
		case release == nil || e.Owner != release.Owner || !lockop.Acquires(e.Op):
		case e.Kind == history.Executed && e.Status == redlock.Done:
			ttl = event.KeyTTL(e)
		case isOwn:
			return time.Duration(release.Local - e.Local), ttl
		}
	}
	return 0, 0
}
