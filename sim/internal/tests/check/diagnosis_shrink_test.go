package check_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// shortMarks is the lock with a bug of OncePerTick: the mark of a tick lives for a sixth of its time.
type shortMarks struct{ redlock.Locker }

func (l shortMarks) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	if strings.Contains(key, "@") {
		ttl /= 6
	}
	return l.Locker.TryAcquire(ctx, key, ttl)
}

// With Accept, each smaller scenario goes through the judge, and not through search.Shrink.
func TestShrinkingUnderAcceptKeepsABug(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	buggy := sim.LockedBy(func(p *sim.Process) redlock.Locker { return shortMarks{p.Lock()} })
	j := newJudge(t, nil, buggy, simtest.Accept("starvation"))
	shrunk := 0
	for seed := uint64(1); seed < 1000 && shrunk < 6; seed++ {
		o := j.Try(sim.Generate(sim.Space(space.Schedules()), seed), judge.How{})
		if o.Violation == nil || o.Blamed.IsExcused(*o.Violation) {
			continue
		}
		shrunk++
		small, _ := advise.New(j).ShrinkWithin(t.Context(), space.Schedules(), o)
		if len(j.Try(small, judge.How{}).Blamed.Bugs()) == 0 {
			t.Errorf("seed %d shrinks to a scenario that excuses the bug", seed)
		}
		if before, err := sim.Test(o.Scenario); err == nil && !before.OK() { // a clock that stops lets any lock run a job twice
			continue
		}
		if v, err := sim.Test(small); err != nil || !v.OK() {
			t.Errorf("seed %d shrinks to a scenario that the correct lock fails: %v, %v", seed, v.Err(), err)
		}
	}
	if shrunk == 0 {
		t.Error("no seed shows the bug")
	}
}

func TestFailoverShrinksToTheWriteThatMatters(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	check(t, sim.Service().Calm().Clients(1, 1).With("failover"), 1, func(p *sim.Process) {
		ctx, rdb := p.Context(), simredis.Client(p, "A")
		rdb.Incr(ctx, "stats")
		if rdb.Set(ctx, "order", "paid", 0).Err() == nil {
			p.Eventually("it is stored", func() error { return rdb.Get(context.Background(), "order").Err() })
		}
	}).fails(t, `lost c1's SET at diagnosis_shrink_test.go`, `Lost: c1 to A at \S+ SET order paid → OK \S+ [A-Z]`, `!lost c1's INCR`)
}

func TestLaterFaultIsNoCauseWithoutTime(t *testing.T) {
	t.Parallel()
	sc := service(scenario.Fault{Kind: fault.Pause, On: "c2", At: 30 * second, For: second})
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateReply, On: "c2", Call: "GET", For: second}}
	j := newJudge(t, first(func(p *sim.Process) {
		_ = p.Sleep(time.Second)
		p.Fatalf("early")
	}))
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if why := advise.New(j).ExplainWithin(over, j.Try(sc, judge.How{Inspect: true})); strings.Contains(why.Cause(), "c2") {
		t.Errorf("the cause is %s", why.Cause())
	}
}

// Code with several TTLs may not use that of a fault-free scenario. That ends only the search of a property, whose scenarios
// are not fitted to the code.
func TestSearchForCalmRunGoesOnAfterAnUnusedTTL(t *testing.T) {
	t.Parallel()
	j := newJudge(t, first(func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), 30*time.Second)
		p.Fatalf("whatever the faults")
	}))
	paused, calm := service(scenario.Fault{Kind: fault.Pause, On: "c2", For: second}), service()
	paused.Lock.TTL, calm.Lock.TTL = 30*second, 10*second
	o := j.Try(paused, judge.How{})
	candidates := slices.Values([]scenario.Scenario{calm})

	if alike := advise.New(j).FirstAlike(t.Context(), o, judge.Aimed, candidates); alike.Found == nil {
		t.Errorf("a search finds no calm run: %+v", alike)
	}
	if alike := advise.New(j).FirstAlike(t.Context(), o, judge.OwnFaults, candidates); !alike.KeepsTTL {
		t.Errorf("a property does not notice that the code keeps its TTL: %+v", alike)
	}
}

func pollsForEver(polls *int) sim.Workload {
	return first(func(p *sim.Process) {
		for p.Context().Err() == nil {
			*polls++
		}
	})
}

func TestFailingSpinIsShrunkWithFewPolls(t *testing.T) {
	onMachines(t)
	polls := 0
	j := newJudge(t, pollsForEver(&polls))
	o := j.Try(service(scenario.Fault{Kind: fault.Pause, On: "c2", At: 0, For: second}), judge.How{})
	inFull, runs := polls, 0
	j = watched(j, func(sim.Scenario) { runs++ })
	d := advise.New(j).Confirm(o).Diagnose(func(d advise.Diagnoser, o *outcome.Outcome) (sim.Scenario, *findcause.Explanation) {
		return d.ShrinkWithin(t.Context(), space.Space(sim.Space{}), o)
	})
	if d.Kind != outcome.Spins || len(d.Scenario.Faults) > 0 || runs < 5 || polls > 2*inFull+runs*inFull/50 {
		t.Errorf("%d polls in %d runs, of which the first took %d:\n%s", polls, runs, inFull, report.Of(d.Outcome, "here", d.Why))
	}
}
