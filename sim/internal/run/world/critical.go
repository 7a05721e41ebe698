package world

import (
	"fmt"
	"strconv"
	"sync/atomic"

	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// Critical is documented in package sim.
func (p *Process) Critical(name string) (leave func()) { return p.CriticalUpTo(name, 1) }

// CriticalUpTo is documented in package sim.
func (p *Process) CriticalUpTo(name string, n int) (leave func()) {
	if n < 1 {
		panic(fmt.Sprintf("sim: CriticalUpTo(%q, %d): n must be at least 1", name, n))
	}
	limit := "" // which stands for 1
	if n > 1 {
		limit = strconv.Itoa(n)
	}
	entered := history.Event{Kind: history.Entered, Value: p.w.driver.Now()}
	if p.w.rules.Correctness {
		entered.Status = redlock.Done
	}
	call := p.beginCall(scenario.CallSection, name)
	p.w.driver.Enter(p, history.Entered, name)
	p.sections++
	nth := p.sections
	entered.Nth = nth
	p.w.Record(p, entered, name, "", limit)
	call.end(true)

	var left atomic.Bool
	return func() {
		if !left.Swap(true) {
			p.note(history.Event{Kind: history.Left, Nth: nth}, name, "", "")
		}
	}
}
