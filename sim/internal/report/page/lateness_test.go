package page

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// The holder reads at once and writes after 10 s. Its rival reads a second before that, and writes sooner or later.
func TestLateWriteIsDrawnWithItsLateness(t *testing.T) {
	t.Parallel()
	for _, rivalWorks := range []time.Duration{time.Millisecond, 5 * time.Second} {
		sc := scenario.Plain(2, 1)
		sc.Until, sc.Clients[1].Start = clock.Duration(time.Minute), clock.Duration(9*time.Second)
		h, err := runner.Run(sc, world.Do(func(p *world.Process) {
			p.Resource("data").Read(p.Context())
			p.Sleep(map[string]time.Duration{"c1": 10 * time.Second, "c2": rivalWorks}[p.Client()])
			p.Resource("data").Write(p.Context())
		}))
		if err != nil {
			t.Fatal(err)
		}
		v := invariants.Check(h)
		c, _ := chartOf(h, v, subjectOf(h, v, false), mostEvents)
		if late := c.Violations[0].Late; late == nil || time.Duration(late.To-late.From).Round(time.Millisecond) != time.Second {
			t.Errorf("the write is late %v, want a second", late)
		}
	}
}
