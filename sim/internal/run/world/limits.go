package world

import (
	"errors"
	"fmt"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/simerr"
)

// The limits of a run are counts, so a run reaches them at the same step on every computer, also under a debugger.

// ErrTooLong means that a run has reached a limit on its size, or that its code loops while time stands still.
var ErrTooLong = errors.New("sim: the run is too long")

const (
	// MaxEvents is how many events a run may have. They take 560 MB.
	MaxEvents = 10_000_000

	// maxCalls is how many calls the code may make. With their texts and events, and with the copy for a report, they
	// take up to 1.5 GB.
	maxCalls = 1_000_000

	// maxAtOneInstant is how many events a workload may cause while no time passes. That is tens of thousands
	// of round trips on a network without latency.
	maxAtOneInstant = 200_000
)

// WithFewerEvents lowers the limit on events, for runs that share the memory with others. A run that reaches it ends with
// [ErrTooLong], after reached has been told how many events the whole run would have at its rate so far.
func WithFewerEvents(most int, reached func(expected int64)) Option {
	return func(o *options) { o.most, o.reachedMost = most, reached }
}

// limits counts what a run has used up.
type limits struct {
	atOneInstant int // how many events, and how many turns of the loop, may share an instant
	instant      int64
	turns        int // at that instant; timers that set each other take turns but leave no events
	zeroSleeps   zeroSleeps
}

func (l *limits) reset() { l.turns, l.zeroSleeps = 0, zeroSleeps{} }

func (l *limits) countTurn(now int64) {
	if now != l.instant {
		l.instant, l.turns = now, 0
	}
	l.turns++
}

// standsStill reports whether too much has happened at the current instant.
func (w *World) standsStill() bool {
	first := w.History.Len() - w.limits.atOneInstant
	tooManyEvents := first >= 0 && w.History.All[first].At == w.Now
	return tooManyEvents || w.limits.turns > w.limits.atOneInstant
}

// OverLimit reports whether the run has reached a limit. The first call that finds so closes the history, and
// keeps the error.
func (w *World) OverLimit() bool {
	if !w.History.Full && len(w.History.Calls) < maxCalls && !w.standsStill() {
		return false
	}
	if w.ending.aborted.Load() == nil {
		w.abort(w.limitError())
	}
	w.History.Full, w.History.Closed = true, true
	return true
}

// abort makes the run end with an error, unless it has one. Any goroutine may call it.
func (w *World) abort(err error) { w.ending.aborted.CompareAndSwap(nil, &err) }

func (w *World) limitError() error {
	now := clock.Duration(w.Now)
	if z := w.limits.zeroSleeps; w.standsStill() && z.stack != "" && w.Now <= z.until {
		err := fmt.Errorf("%w: %w at %v, in a loop whose sleeps are zero or negative: let it sleep for longer",
			ErrTooLong, simerr.ErrStandstill, now)
		return callsite.WithStacks(err, z.stack)
	}
	if w.standsStill() {
		return fmt.Errorf("%w: %w at %v, where more than %d events have happened%s. "+
			"Code takes no simulated time, and neither does a round trip without latency: "+
			"let the loop sleep before it tries again, or give the network a latency",
			ErrTooLong, simerr.ErrStandstill, now, w.limits.atOneInstant, w.describeLoop())
	}
	limit := fmt.Sprint(w.History.Most, " events")
	if !w.History.Full {
		limit = fmt.Sprint(maxCalls, " calls")
	}
	return fmt.Errorf("%w: it reached the simulator's limit of %s at %v of %v, and more would exhaust the memory. "+
		`Shorten it (Length on the space, or "until" in the scenario), or use fewer clients or longer waits`,
		ErrTooLong, limit, now, w.Scenario.Until)
}

// describeLoop names the last events of the current instant, which show who loops and over what.
func (w *World) describeLoop() string {
	const shown = 4
	var events []string
	for _, e := range w.History.All[max(0, w.History.Len()-shown):] {
		if e.At == w.Now && e.Client >= 0 {
			events = append(events, w.describeEvent(e))
		}
	}
	if len(events) == 0 {
		return ""
	}
	return " (the last: " + strings.Join(events, "; ") + ")"
}

func (w *World) describeEvent(e history.Event) string {
	text := w.Scenario.Clients[e.Client].Name + " " + e.Kind.String()
	if e.Kind == history.Read {
		return text + " its clock"
	}
	if about := strings.TrimSpace(w.History.Text(e.Key) + " " + w.History.Text(e.Note)); about != "" {
		return fmt.Sprintf("%s %.60q", text, about)
	}
	return text
}
