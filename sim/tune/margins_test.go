package tune_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"
)

func TestMarginsNameTheirSettingsAndReplay(t *testing.T) {
	testkit.Thorough(t)
	const ttl = 4 * time.Second
	allowance := tune.Vary("allowance", 10*time.Millisecond, 200*time.Millisecond)
	e := tune.Experiment{
		Axes:    []tune.Dimension{allowance},
		Options: []sim.Option{simtest.InBubble(t)},
		Workload: func(p *sim.Process, s tune.Setting) {
			deadline := p.Clock().Now().Add(ttl - allowance.In(s))
			for !simredis.Client(p, "A").SetNX(p.Context(), "job", p.Name(), ttl).Val() {
				if p.Sleep(time.Second) != nil {
					return
				}
				deadline = p.Clock().Now().Add(ttl - allowance.In(s))
			}
			if left := p.Clock().Until(deadline); left > 0 {
				defer p.Critical("job")()
				p.Sleep(left)
			}
		},
	}
	space := sim.Service().Nodes(1, 1).Clients(2, 2).Durable().TTL(ttl).Drift(percent)
	g, err := e.Margins(t.Context(), space)
	if err != nil {
		t.Fatal(err)
	}
	wantStatuses(t, g, grid.Violated, grid.Held)
	if !strings.Contains(g.String(), "drift 1%; ttl 4s; nodes 1; clients 2;") {
		t.Errorf("the result does not say what it has measured:\n%v", g)
	}

	violation := g.Cell(0).Violation
	assignment, _, _ := strings.Cut(violation.Command, " ")
	name, address, _ := strings.Cut(assignment, "=")
	t.Setenv(name, address)
	g, err = e.Margins(t.Context(), space)
	if err == nil || !strings.Contains(err.Error(), violation.Text) || g.Cell(1).Runs > 0 {
		t.Errorf("%s does not replay only its cell: %v\n%v", violation.Command, err, g)
	}
}
