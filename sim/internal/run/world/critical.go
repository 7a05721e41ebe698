package world

import (
	"sync/atomic"

	"driftlock/redlock"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// Critical marks the start of a critical section, and returns a function that marks its end:
//
//	defer p.Critical("orders")()
//
// It takes no lock. Instead it checks the lock that your code has taken, of whatever kind: if two sections with the
// same name overlap in true time, even on one client, the run fails with two-holders. The work inside must take
// simulated time, as a sleep or a request does, or nothing can overlap with it.
//
// Any goroutine may call Critical and leave. Only the first call of leave counts, and a section also ends when its
// machine crashes.
//
// No lock with a TTL can keep others out while its holder is paused. So by default an overlap is excused if the
// machine of one section has been paused: in sim.Service until one TTL after the pause, and in other spaces for as
// long as that section lasts. In those other spaces, a pause that has ended before the section began is no excuse,
// unless the section ends at once. The option simtest.ForCorrectness removes the excuse.
//
// A suspend is excused like a pause. So a lease that does not notice a suspend passes, and only [Process.Holds] finds
// that bug.
func (p *Process) Critical(name string) (leave func()) {
	entered := history.Event{Kind: history.Entered, Value: p.w.driver.Now()}
	if p.w.rules.Correctness {
		entered.Status = redlock.Done
	}
	call := p.beginCall(scenario.CallSection, name)
	p.w.driver.Enter(p, history.Entered, name)
	p.sections++
	nth := p.sections
	entered.Nth = nth
	p.w.Record(p, entered, name, "", "")
	call.end(true)

	var left atomic.Bool
	return func() {
		if !left.Swap(true) {
			p.note(history.Event{Kind: history.Left, Nth: nth}, name, "", "")
		}
	}
}
