package check_test

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// This file tests that the rows of a report are true of the run that has failed.

func TestCureOfAnEarlyRelease(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 0, func(p *sim.Process) {
		holding(p, "lock", time.Second, func(left func() time.Duration) {
			defer p.Critical("work")()
			p.Sleep(min(left(), time.Second))
			if left() > time.Second {
				leaves := p.Clock().Now().Add(300 * time.Millisecond)
				clientWithTimeout(p, 100*time.Millisecond).Del(p.Context(), "lock")
				p.Sleep(p.Clock().Until(leaves))
			}
		})
	}, simtest.AllowWarnings("foreign-delete")).fails(t, `Try: wait until the work has ended before the DEL at report_cures_test.go:\d+`, "!at a deadline")
}

// The holder reserves a key for 2 s, and then extends it.
func TestCureOfAnIgnoredError(t *testing.T) {
	thorough(t)
	const extend = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end return redis.call("PEXPIRE", KEYS[1], 10000)`
	check(t, sim.Service(), 0, func(p *sim.Process) {
		rdb := clientWithTimeout(p, 3*time.Second)
		for !rdb.SetNX(p.Context(), "lock", p.Name(), 2*time.Second).Val() {
			if p.Sleep(time.Second) != nil {
				return
			}
		}
		p.Sleep(500 * time.Millisecond)
		deadline := p.Clock().Now().Add(9 * time.Second)
		n, err := rdb.Eval(p.Context(), extend, []string{"lock"}, p.Name()).Int()
		if left := p.Clock().Until(deadline); left > 0 && (n == 1 || err != nil) {
			stays(left)(p)
		}
	}).fails(t, "the last request that has taken or renewed the lease", "!from the reply")
}

func TestRefusedDialHasItsLine(t *testing.T) {
	refuses := sim.Service().Calm().Edit(func(sc *sim.Scenario) {
		sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A"}, For: 5 * second, Refuse: true}}
	})
	check(t, refuses, 0, first(func(p *sim.Process) {
		rdb := clientWithTimeout(p, time.Second)
		p.Sleep(time.Second)
		if err := rdb.SAdd(p.Context(), "audit", 1).Err(); err != nil {
			p.Fatalf("the event is lost")
		}
	})).fails(t, "Cause: c1 could not reach A", `Errors: c1's dial to A for its SADD \(report_cures_test.go:\d+ .*\) was refused at 1s`)
}

func TestEqualCausesAreMerged(t *testing.T) {
	late := sim.Service().Calm().Edit(func(sc *sim.Scenario) {
		for _, from := range []clock.Duration{0, 10 * second, 20 * second} {
			a := scenario.Aimed{Kind: scenario.LostReply, On: "c1", Call: "GET", From: from}
			sc.Aimed = append(sc.Aimed, a)
		}
	})
	check(t, late, 0, first(func(p *sim.Process) {
		rdb := clientWithTimeout(p, time.Second)
		for range 3 {
			if rdb.Get(p.Context(), "k").Err().Error() == "redis: nil" {
				return
			}
			p.Sleep(10 * time.Second)
		}
		p.Fatalf("three errors")
	})).fails(t, "got lost Times: that fault was injected 3 times, as it can in one outage", "!got lost.*got lost")
}

// A client that gets the lease late is still waiting for its timer when the run ends. No Length would let that timer fire.
func TestTimerThatTheCodeStops(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 20, func(p *sim.Process) {
		for p.Context().Err() == nil {
			timer := p.Clock().NewTimer(time.Hour)
			simredis.Client(p, "A").Incr(p.Context(), fmt.Sprint("n", p.Name()))
			p.Sleep(20 * time.Second)
			timer.Stop()
		}
	}).passes(t, "!never fired")
}

// The jobs are short, and the leader renews its lease between them.
func TestRenewalBetweenJobsIsSeen(t *testing.T) {
	thorough(t)
	const campaign = `if (redis.call("GET", KEYS[1]) or ARGV[1]) ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[1], "PX", 10000) return 1`
	check(t, sim.Service(), 0, func(p *sim.Process) {
		rdb := clientWithTimeout(p, time.Second)
		for ok := true; ok; ok = p.Sleep(3*time.Second) == nil {
			deadline := p.Clock().Now().Add(9 * time.Second)
			n, _ := rdb.Eval(p.Context(), campaign, []string{"leader"}, p.Name()).Int()
			if n == 1 && p.Clock().Until(deadline) > 0 {
				stays(min(p.Clock().Until(deadline), 200*time.Millisecond))(p)
			}
		}
	}).passes(t, `[Mm]argin: 90\dms`, "!No renewal")
}

// The holder writes until its deadline. Followed to the letter, the cure must leave room for drift too.
func TestCureOfALateGrantLeavesAMargin(t *testing.T) {
	thorough(t)
	writes := func(countsFromReply bool, validity time.Duration) sim.Workload {
		return func(p *sim.Process) {
			began := p.Clock().Now()
			if !setsLock(p, simredis.Client(p, "A")) {
				return
			}
			if countsFromReply {
				began = p.Clock().Now()
			}
			for p.Clock().Since(began) < validity && p.Resource("r").Write(p.Context()) == nil {
				p.Sleep(time.Second)
			}
		}
	}
	keys := simtest.LockKeys("lock")
	check(t, sim.Service(), 0, writes(true, leaseTTL), keys).fails(t, "Try: .* a little less than a TTL after the start of the")
	check(t, sim.Service(), 20, writes(false, leaseTTL-300*time.Millisecond), keys).passes(t)
}
