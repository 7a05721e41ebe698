package check_test

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/judge"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func takesOwnLock(p *sim.Process) { p.Lock().TryAcquire(p.Context(), "lock", leaseTTL) }

// passOf returns what a pass prints by default.
func passOf(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) string {
	t.Helper()
	s := newSearch(t, sp, w, options...)
	finish(t, s, coverage.EnoughRuns).passes(t)
	return s.Coverage.Brief("test")
}

func TestPassSaysThatOnlyTheLockWasChecked(t *testing.T) {
	t.Parallel()
	calm := sim.Service().Calm()
	says(t, passOf(t, calm, takesOwnLock), "Held: only the lock was checked: no lock had two holders")
	asserts := func(p *sim.Process) {
		takesOwnLock(p)
		p.Assert("alive", true, "it is not")
	}
	says(t, passOf(t, calm, asserts), `Held: "alive"`, "!only the lock")
}

func TestMarkBehindATimerFails(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	locks := map[string]sim.Workload{
		"known":   takesOwnLock,
		"unknown": func(p *sim.Process) { setsLock(p, simredis.Client(p, "A")) },
		"missing": func(p *sim.Process) { simredis.Client(p, "A").Incr(p.Context(), "starts") },
	}
	after := func(lock sim.Workload, wait time.Duration, then sim.Workload) result {
		return check(t, sim.Service().Calm(), coverage.EnoughRuns, func(p *sim.Process) {
			lock(p)
			if clock.Sleep(p.Context(), p.WallClock(), wait) == nil {
				then(p)
			}
		})
	}
	for name, lock := range locks {
		t.Run(name, func(t *testing.T) {
			after(lock, time.Hour, stays(time.Second)).isRejected(t, `No run reached "work".*\[nothing-checked\]`, `Length\(`)
		})
	}
	asserts := func(p *sim.Process) { p.Assert("paid", true, "it is not") }
	after(takesOwnLock, 24*time.Hour, asserts).isRejected(t, `No run reached "paid"`)
	after(takesOwnLock, time.Hour, func(*sim.Process) {}).passes(t, "only the lock was checked")
}

// An assertion in a cleanup is reached although the work is not, so the pass must point at the timer.
func TestPassNamesATimerBeforeAnAssertionThatNeverFailed(t *testing.T) {
	thorough(t)
	says(t, passOf(t, sim.Service().TTL(leaseTTL), func(p *sim.Process) {
		p.Cleanup(func() { p.Assert("paid once", true, "it is not") })
		simredis.Client(p, "A").Ping(p.Context())
		clock.Sleep(p.Context(), p.Clock(), time.Hour)
	}), "Next: the timer of 1h .* never fired")
}

// reaps takes a lock without a TTL, and deletes the key of a holder whose heartbeat has expired.
func reaps(work func(*sim.Process)) sim.Workload {
	const take = `local owner = redis.call("GET", KEYS[1])
if owner and redis.call("EXISTS", "alive:" .. owner) == 0 then redis.call("DEL", KEYS[1]) end
if not redis.call("SET", KEYS[1], ARGV[1], "NX") then return 0 end
redis.call("SET", "alive:" .. ARGV[1], 1, "PX", 10000) return 1`
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for round := 0; p.Sleep(4*time.Second) == nil; round++ {
			if n, _ := rdb.Eval(p.Context(), take, []string{"lock"}, fmt.Sprint(p.Name(), round)).Int(); n == 1 {
				work(p)
			}
		}
	}
}

func TestReaperNeedsATestThatChecksItsWork(t *testing.T) {
	t.Parallel()
	named := simtest.LockKeys("lock")
	asserts := func(p *sim.Process) { p.Assert("alone", true, "it is not") }
	for name, c := range map[string]struct {
		work  sim.Workload
		fails bool
	}{
		"a mark":       {work: stays(time.Second)},
		"an assertion": {work: asserts},
		"neither":      {work: func(*sim.Process) {}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			if o := newJudge(t, reaps(c.work), named).Try(service(), judge.How{}); o.Failed() != c.fails || o.Verdict.OK() == c.fails {
				t.Errorf("the run has failed: %v, with the violations %v", o.Failed(), o.Verdict.Violations)
			}
		})
	}
	t.Run("in an earlier run", func(t *testing.T) {
		hasWork := true
		j := newJudge(t, reaps(func(p *sim.Process) {
			if hasWork {
				asserts(p)
			}
		}), named)
		j.Try(service(), judge.How{})
		hasWork = false
		if o := j.Try(service(), judge.How{}); o.Failed() {
			t.Errorf("a run without work has failed: %v", o.Violation)
		}
	})
	t.Run("a key with a TTL", func(t *testing.T) {
		o := newJudge(t, func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			if setsLock(p, rdb) {
				stays(time.Second)(p)
			} else {
				rdb.Del(p.Context(), "lock")
			}
		}, named).Try(service(), judge.How{})
		if !violates(o, scenario.WrongOwner) {
			t.Errorf("the violation is %v, want wrong-owner", o.Violation)
		}
	})
	t.Run("the summary", func(t *testing.T) {
		thorough(t)
		says(t, passOf(t, sim.Service().Calm(), reaps(asserts), named), "or deleted one that had a TTL", "!no client deleted")
	})
}
