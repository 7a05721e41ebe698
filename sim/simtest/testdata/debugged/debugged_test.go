package debugged

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func lookUp(p *sim.Process) { simredis.Client(p, "A").Get(p.Context(), "price") }

func pay(p *sim.Process) { simredis.Client(p, "A").Set(p.Context(), "paid", 1, 0) }

func TestPay(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		began := p.Clock().Now()
		lookUp(p)
		pay(p)
		if p.Clock().Since(began) > time.Second {
			p.Fatalf("too slow")
		}
	})
}
