package story

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// A lock whose arithmetic is wrong shows that at its grant, long before the violation. This file marks such a line.

// An allowance says how long the drift formula lets a holder trust one lock. Both are readings of the holder's clock.
type allowance struct {
	asked    int64 // when its last acquire or extend began
	deadline int64
}

// noteAllowance follows the clients that run steps. Code may give its lock other settings than the scenario's.
func (t *formatter) noteAllowance(e *history.Event) {
	isRequest := e.Kind == history.Asked && e.Op != redlock.OpRelease
	isGrant := e.Kind == history.Granted || e.Kind == history.Extended
	if !isRequest && !isGrant || len(t.h.Scenario.Clients[e.Client].Steps) == 0 {
		return
	}
	a, wasAsked := t.allowed[e.Owner]
	switch {
	case isRequest && !wasAsked:
		t.allowed[e.Owner] = allowance{asked: e.Local, deadline: e.Local}
	case isRequest:
		t.allowed[e.Owner] = allowance{asked: e.Local, deadline: a.deadline}
	case wasAsked && event.TTL(e) > 0:
		validity := t.h.Scenario.Lock.Trust(clock.Duration(event.TTL(e)))
		t.allowed[e.Owner] = allowance{asked: a.asked, deadline: max(a.deadline, a.asked+int64(validity))}
	default:
		delete(t.allowed, e.Owner)
	}
}

// beyondFormula returns a clause if a grant or an extension is valid for longer than the formula allows.
func (t *formatter) beyondFormula(e *history.Event) string {
	a, isKnown := t.allowed[e.Owner]
	if !isKnown || event.Deadline(e) <= a.deadline {
		return ""
	}
	return fmt.Sprintf(", where the drift formula allows %v", time.Duration(max(0, a.deadline-e.Local)).Round(time.Microsecond))
}
