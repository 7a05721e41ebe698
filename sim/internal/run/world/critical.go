package world

import (
	"sync/atomic"

	"driftlock/redlock"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// Critical is documented in package sim.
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
