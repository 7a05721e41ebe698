package judge_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/judge"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

const (
	second = clock.Duration(time.Second)
	minute = 60 * second
)

// service returns a scenario of sim.Service with two clients, one server and no faults. Its calm time begins after a
// minute.
func service(faults ...scenario.Fault) scenario.Scenario {
	sc := scenario.Plain(2, 1)
	sc.Until, sc.Service, sc.Faults = 2*minute, &scenario.Service{Recovery: minute, Shutdown: 5 * second}, faults
	return sc
}

func newJudge(t *testing.T, w sim.Workload, options ...sim.Option) *judge.Judge {
	j := judge.New(t, w, append(options, simtest.InBubble(t))...)
	t.Cleanup(j.Close)
	return j
}

// first runs a workload on c1, and nothing on the other clients.
func first(w sim.Workload) sim.Workload {
	return func(p *sim.Process) {
		if p.Client() == "c1" {
			w(p)
		}
	}
}

// stays is in a critical section for some time, whatever happens.
func stays(d time.Duration) sim.Workload {
	return func(p *sim.Process) {
		defer p.Critical("work")()
		p.Clock().Sleep(d)
	}
}

// violates reports whether a run has failed by an invariant.
func violates(o *judge.Outcome, inv scenario.Invariant) bool {
	return o.Violation != nil && o.Violation.Invariant == inv
}
