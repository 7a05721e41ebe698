package sweep

// Why a cell is inconclusive or its acquires fail, and which setting to change.

import (
	"cmp"
	"strings"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/tune/grid"
)

// status says what the runs show. Held needs evidence: the absence of violations is not enough.
func (t *Tally) status(setting Setting, hold string) (status grid.Status, reason string, isFarFromDeadline bool) {
	switch {
	case t.Violations > 0:
		return grid.Violated, "", false
	case t.Obstacle != "":
		return grid.ShowsNothing, t.Obstacle, false
	case t.Runs == 0:
		return grid.ShowsNothing, "it did not run", false
	}
	s := t.Inconclusive(coverage.DeadlinesHold)
	if s == nil {
		return grid.Held, "", false
	}
	if why := t.whyNoGrant(setting); why != "" {
		return grid.ShowsNothing, "no lock was granted: " + why, false
	}
	if s.IsFarFromDeadline {
		s.Advice = cmp.Or(howToReachDeadline(setting, hold), s.Advice)
	}
	advice := strings.TrimSuffix(strings.Join(strings.Fields(s.Advice), " "), ".")
	return grid.ShowsNothing, s.What + ". " + advice, s.IsFarFromDeadline
}

// whyNoGrant returns what in a setting keeps every client out, or "".
func (t *Tally) whyNoGrant(setting Setting) string {
	switch {
	case t.Grants > 0:
	case 2*setting[Down] >= setting[Nodes]:
		return "the servers that are up are no quorum"
	case t.Failed > 0 && 2*setting[Delay] >= setting[Timeout]:
		return "a round trip exceeds the node timeout"
	case t.Failed > 0:
		return "every acquire failed"
	}
	return ""
}

// howToReachDeadline returns advice for a cell that already has a hold, pauses or loss, and whose leases all ended
// early. It returns "" for any other cell.
func howToReachDeadline(setting Setting, hold string) string {
	endsEarly := hold != "" && hold != "deadline"
	switch {
	case endsEarly && setting[Pause] < setting[TTL]:
		return "Use --hold deadline, or a --pause as long as the TTL."
	case endsEarly:
		return "Use --hold deadline."
	case setting[Pause] > 0 && setting[Loss] > 0:
		return "Hold it for longer, lengthen the pauses, or raise the loss."
	case setting[Pause] > 0:
		return "Hold it for longer, lengthen the pauses, or add loss."
	case setting[Loss] > 0:
		return "Hold it for longer, add pauses, or raise the loss."
	}
	return ""
}
