package world

import (
	"sync/atomic"

	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// Critical marks the start of a critical section, and returns the function that marks its end:
//
//	defer p.Critical("orders")()
//
// It takes no lock. It checks the lock that the code has taken, of whatever kind: two sections of one name
// that overlap in true time are a violation (two-holders), also on one client. So the work in between must
// take simulated time. Any goroutine may call Critical and leave, and only the first call of leave counts.
//
// A section ends when its machine crashes. No lock with a TTL keeps others out while its holder is paused,
// so a pause of its machine excuses it: in sim.Service until one TTL after the pause, and in other spaces for good.
// With the option simtest.ForCorrectness it does not.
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
