package tests

// Each TestStrict passes with DRIFTLOCK_STRICT=1, and each TestGated fails only with it.

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

const ttl = 10 * time.Second

// hold takes a key, and works for some time or until an allowance before the key expires.
func hold(p *sim.Process, name string, allowance, lasts time.Duration) {
	stop := p.Clock().Now().Add(ttl - allowance)
	if simredis.Client(p, "A").SetNX(p.Context(), name, p.Name(), ttl).Val() && p.Clock().Until(stop) > 0 {
		defer p.Critical(name)()
		p.Sleep(min(lasts, p.Clock().Until(stop)))
	}
}

func export(p *sim.Process) { hold(p, "export", time.Second, ttl) }

func TestStrictLease(t *testing.T) { simtest.Check(t, sim.Service(), export) }

// The lock only saves duplicate work, so its holder keeps no deadline.
func TestStrictLockForEfficiency(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		if simredis.Client(p, "A").SetNX(p.Context(), "refresh", p.Name(), time.Minute).Val() {
			defer p.Critical("refresh")()
			p.Sleep(time.Second)
		}
	})
}

func TestStrictFencedRedlock(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(redlock.WithFencing()), "k", ttl, func(ctx context.Context, token redlock.Token) error {
			clock.Sleep(ctx, p.Clock(), time.Second)
			fence, _ := token.Fence()
			return p.Resource("ledger").WriteFenced(ctx, fence)
		})
	}, simtest.ForCorrectness())
}

// The fourth job is short, and keeps no deadline. The release measures only three.
func TestStrictNumberedJobs(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		for n := 1; n <= 4; n++ {
			p.Go(func(p *sim.Process) {
				name, stop := fmt.Sprint("job-", n), p.Clock().Now().Add(ttl-time.Second)
				if !simredis.Client(p, "A").SetNX(p.Context(), name, p.Name(), ttl).Val() || n < 4 && p.Clock().Until(stop) <= 0 {
					return
				}
				defer p.Critical(name)()
				if n < 4 {
					p.Sleep(p.Clock().Until(stop))
				} else {
					p.Sleep(time.Second)
				}
			})
			p.Sleep(100 * time.Millisecond)
		}
	}, simtest.MinMargin(100*time.Millisecond))
}

func TestStrictLockForEachOrder(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		hold(p, fmt.Sprint("order-", simtest.SharedInput(p, rapid.IntRange(1, 1_000_000), "order")), time.Second, ttl)
	})
}

func TestStrictDrawnAllowance(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		hold(p, "export", time.Duration(simtest.SharedInput(p, rapid.IntRange(1, 3), "seconds"))*time.Second, ttl)
	}, simtest.MinMargin(100*time.Millisecond))
}

func TestStrictActions(t *testing.T) { simtest.Check(t, sim.Service().Durable(), credits(true)) }

func TestStrictAllowedWarning(t *testing.T) {
	simtest.Check(t, sim.Service(), idle, simtest.AllowWarnings("no-evidence"))
}

func TestStrictMargins(t *testing.T) {
	margins := simtest.Margins(t, sim.Service(), export)
	if len(margins) != 1 || margins[0].Work != "export" || !margins[0].AtLeast(900*time.Millisecond) {
		t.Errorf("got %v, want about 906ms", margins)
	}
}

func TestStrictRun(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(sim.Service().TTL(ttl).Durable()).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, export)
	})
}

func TestStrictOnMachinesHost(t *testing.T) {
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		p.Sleep(time.Second)
		if reply, err := (&http.Client{Timeout: time.Second}).Get("http://api/"); err == nil {
			reply.Body.Close()
			p.Reached("answered")
		}
	}, simtest.Sometimes("answered"), simtest.HTTPHost("api", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	}))
}

func idle(p *sim.Process) { p.Sleep(time.Second) }

func TestGatedNoEvidence(t *testing.T) { simtest.Check(t, sim.Service(), idle) }

func TestGatedNegativeMargin(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) { hold(p, "export", 0, time.Millisecond) })
}
