package mutex

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"

	"github.com/alicebob/miniredis/v2"
	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

const ttl = 10 * time.Second

// factor is the drift factor under test. Set it to 0.01 to see TestDrift fail.
var factor = 0.02

func TestSlowClock(t *testing.T) {
	server, trueTime := miniredis.RunT(t), clockwork.NewFakeClockAt(time.Now())
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer client.Close()
	slow := clock.Drifting(trueTime, clock.Ratio(99, 100))
	m := &Mutex{Clock: slow, Servers: []*redis.Client{client}, Key: "job", TTL: ttl, Factor: factor}
	_, deadline, ok := m.TryLock(t.Context())
	if !ok {
		t.Fatal("a free lock is refused")
	}
	trueTime.Advance(ttl)
	server.FastForward(ttl)
	if left := slow.Until(deadline); server.Exists("job") || left > 0 {
		t.Errorf("after a TTL, the server has the keys %q, and the lock is valid for %v", server.Keys(), left)
	}
}

// hold takes the lock once, and trusts it up to its deadline.
func hold(p *sim.Process, factor float64) {
	m := &Mutex{Clock: p.Clock(), Servers: simredis.Clients(p), Key: "job", TTL: ttl, Factor: factor}
	for p.Context().Err() == nil {
		if _, deadline, ok := m.TryLock(p.Context()); ok {
			p.Holds("job", deadline)
			p.Sleep(m.Clock.Until(deadline))
			p.Drops("job")
			return
		}
		p.Sleep(ttl/4 + time.Duration(p.Rand("jitter", 1000))*time.Millisecond)
	}
}

func TestDrift(t *testing.T) {
	space := sim.Drift(10_000*clock.PPM).Nodes(3, 5).TTL(ttl) // each clock is up to 1 % fast or slow
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(space).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, func(p *sim.Process) { hold(p, factor) })
	})
}

func TestSweep(t *testing.T) { t.Log("\n", sweep(t)) }

func sweep(t *testing.T) *grid.Grid {
	factors := tune.Vary("my_factor", 0.002, 0.01, 0.02)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{factors, tune.Drifts(500*clock.PPM, 10_000*clock.PPM), tune.TTLs(ttl), tune.Servers(3)},
		Workload: func(p *sim.Process, s tune.Setting) { hold(p, factors.In(s)) },
		Options:  []sim.Option{simtest.InBubble(t)},
		Runs:     30,
	}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return result
}
