package findcause

import (
	"fmt"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// addOwnClock tells of a lock's own clock, if its lease has outlasted its keys. The code has made that clock, so no
// experiment with the scenario can find it.
func (e *Explanation) addOwnClock(lease event.Overrun) {
	if lease.IsDueToClock {
		e.Causes = append(e.Causes, "the code has given the lock of "+lease.Client+" a slow clock")
	}
	switch own := lease.Clock; {
	case lease.Overdue > 0:
		const format = "the lock of %s has a clock of its own, by which its token stayed valid %v longer " +
			"than by the clock of its machine"
		e.addNote(fmt.Sprintf(format, lease.Client, arith.Near(int64(lease.Overdue), int64(lease.Overdue))))
	case own.IsForeign && lease.IsDueToClock:
		e.addNote("the lock of " + lease.Client + " has a clock of its own, which fell behind the clock of its machine")
	case own.IsForeign:
		e.addNote("the lock of " + lease.Client + " has a clock of its own, which was taken to run as fast as the clock " +
			"of its machine. If it runs faster, the token ended earlier than this report says")
	case own.Stretch != 0:
		const format = "the lock of %s has a clock of its own (clock.Drifting), " +
			"which counts %v while its machine counts %v"
		onMachine := arith.Near(int64(own.TTL+own.Stretch), int64(own.Stretch.Abs()))
		e.addNote(fmt.Sprintf(format, lease.Client, own.TTL, onMachine))
	}
}

// slowClockAdvice takes the place of a drift factor, which would cover only the clocks of the scenario.
const slowClockAdvice = "give the lock p.Clock(), and let the scenario make that clock slow"

const (
	stoppedClockCause = "the code has given the lock a clock that stops while the machine sleeps, " +
		"as p.WallClock() and package time do"
	stoppedClockAdvice = "leave out redlock.WithClock, because the lock's default clock counts a suspend on Linux"
)

// needsStoppedClock reports whether a lock of package redlock fails by a suspend, and not by a pause in its place. The two
// differ only in that a suspend stops the monotonic clock, which the lock does not use unless the code passes it.
func (f failure) needsStoppedClock(sc scenario.Scenario, causes []change) bool {
	if !f.Verdict.UsesRedlock() || !hasKind(causes, suspend) {
		return false
	}
	_, fails := f.Rerun(edit(pauseInsteadOfSuspend).on(sc))
	return !fails
}

func pauseInsteadOfSuspend(sc *scenario.Scenario) {
	for i := range sc.Faults {
		if f := &sc.Faults[i]; f.Kind == fault.Suspend {
			f.Kind = fault.Pause
		}
	}
}
