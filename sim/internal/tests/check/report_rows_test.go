package check_test

// These tests hold a report to what its runs have shown.

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// comesLate fails if one client has written before the other starts.
func comesLate(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	if rdb.Exists(p.Context(), "ready").Val() == 1 {
		p.Fatalf("it was ready already")
	}
	p.Sleep(time.Second)
	rdb.SetNX(p.Context(), "ready", 1, 24*time.Hour)
}

func withLateStart() sim.Scenario {
	sc := service()
	sc.Clients[1].Start = 10 * second
	return sc
}

func TestLateStartHasItsRow(t *testing.T) {
	machines.Thorough(t)
	j := newJudge(t, comesLate)
	const row = `Cause: the bug is in the clients' code Start: c2 starts 10s after c1\. If`
	explained(t, withLateStart(), comesLate).fails(t, row, "!were fine", "With: clients c1, c2; Redis server A Line:")

	saved := diagnose(t, newSearch(t, sim.Service(), comesLate), j.Try(withLateStart(), judge.How{})).small
	again := j.Try(saved, judge.How{Inspect: true})
	result{failed: again.Failed(), text: report.Of(again, "here", report.SavedCause(again))}.fails(t, `Cause: the bug.* Start: c2 starts \S+ after c1`)

	always := func(p *sim.Process) {
		if p.Client() == "c2" {
			p.Fatalf("always")
		}
	}
	explained(t, withLateStart(), always).fails(t, "were fine", "!Start:")
}

func TestWithShowsOnlyTheTTLOfALease(t *testing.T) {
	explained(t, service(), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		rdb.SetNX(p.Context(), "seen:"+p.Client(), 1, time.Minute)
		rdb.SetNX(p.Context(), "lock", p.Client(), 7*time.Second)
		stays(time.Second)(p)
	}).fails(t, "With: clients c1, c2; Redis server A; TTL 7s Broken:")
}

func TestRetryHintNeedsARunThatPassesWithoutTheRetry(t *testing.T) {
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LostReply, On: "c1", Call: "INCR"}}
	failsIf := func(isWrong func(n int64, took time.Duration) bool) result {
		return explained(t, sc, first(func(p *sim.Process) {
			if n := simredis.Client(p, "A").Incr(p.Context(), "n").Val(); isWrong(n, p.TrueTime()) {
				p.Fatalf("n is wrong")
			}
		}))
	}
	failsIf(func(n int64, _ time.Duration) bool { return n > 1 }).fails(t, "executed it twice")
	failsIf(func(_ int64, took time.Duration) bool { return took > time.Second }).fails(t, "Cause: the reply", "!safe to repeat")

	// The first attempt undoes the DEL, with or without a retry.
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateRequest, On: "c1", Call: "INCR", For: 30 * second}}
	explained(t, sc, first(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		rdb.Incr(p.Context(), "n")
		rdb.Del(p.Context(), "n")
		if p.Sleep(40 * time.Second); rdb.Exists(p.Context(), "n").Val() == 1 {
			p.Fatalf("n is back")
		}
	})).fails(t, "arrived 30s late", "!safe to repeat")
}

func TestCallWithADeadlineIsNotToldToGetOne(t *testing.T) {
	onMachines(t)
	check(t, sim.Service().Clients(1, 1).Calm().With("silence"), 0, func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:6379", ReadTimeout: -1})
		defer rdb.Close()
		ctx, cancel := context.WithTimeout(p.Context(), 5*time.Second)
		defer cancel()
		go rdb.Incr(ctx, "visits")
		<-p.Context().Done()
	}).fails(t, `under a deadline of 5s .* its driver ignores the deadline.* ContextTimeoutEnabled`, "!give the call")
}

func TestNextSuggestsOnlyWhatTheTestCouldUse(t *testing.T) {
	onMachines(t)
	brief := func(w sim.Workload) string {
		s := newSearch(t, sim.Service().Calm(), w, simtest.Control(false))
		for seed := range uint64(coverage.EnoughRuns) {
			if o := s.Seed(seed); o != nil {
				t.Fatal(report.Of(o, "here", nil))
			}
		}
		return s.Coverage.Brief("test")
	}
	setsKey := func(releases bool) sim.Workload {
		return func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			if rdb.SetNX(p.Context(), "k", p.Client(), 10*time.Second).Val() && releases {
				rdb.Del(p.Context(), "k")
			}
		}
	}
	says(t, brief(setsKey(true)), "Next: mark the work")
	says(t, brief(setsKey(false)), "!mark the work")
}

func TestStackLacksTheFramesOfRepeat(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		simtest.Repeat(p, map[string]func(){"pay": func() { panic("broken") }})
	}))
	report.fails(t, `Stack: \S+TestStackLacks`, `!sim/simtest\.`)
}

func TestEffectiveFactorIsMarked(t *testing.T) {
	failsWith := func(factor float64) sim.Workload {
		return func(p *sim.Process) {
			if _, err := p.Lock(redlock.WithClockDriftFactor(factor)).Acquire(p.Context(), "k", time.Second); err == nil {
				p.Fatalf("it has the lock")
			}
		}
	}
	explained(t, service(), failsWith(0.05)).fails(t, `drift factor 0.05 \(effective: `)
	explained(t, service(), failsWith(0.01)).fails(t, "drift factor 0.01", "!effective")
}
