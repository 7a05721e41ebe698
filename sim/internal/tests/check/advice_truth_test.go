package check_test

// These tests have runs for which some advice would be false.

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

// Each term ends before its keys expire. But for their second terms, c1 and c2 take one server of three for enough.
func TestMinorityGrantIsNoOverrun(t *testing.T) {
	machines.Thorough(t)
	check(t, calmPair().Nodes(3, 3), 0, func(p *sim.Process) {
		lead := func(at time.Duration, servers ...string) {
			p.Sleep(at - p.TrueTime())
			for _, name := range servers {
				simredis.Client(p, name).SetNX(p.Context(), "primary", p.Name(), 5*time.Second)
			}
			stays(3 * time.Second)(p)
		}
		if p.Client() == "c1" {
			lead(0, "A", "B", "C")
			lead(12*time.Second, "A")
		} else {
			lead(13*time.Second, "B")
		}
	}).fails(t, "two-holders", "!end the work before")
}

func TestNextHeartbeatIsNoRetry(t *testing.T) {
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LostReply, On: "c1", Call: "INCR"}}
	explained(t, sc, first(func(p *sim.Process) {
		rdb := clientWithTimeout(p, time.Second)
		var acknowledged int64
		for range 2 {
			p.Sleep(time.Second)
			if n, err := rdb.Incr(p.Context(), "beats").Result(); err == nil {
				acknowledged++
				p.Assert("each beat counts once", n == acknowledged, "%d beats", n)
			}
		}
	})).fails(t, "each beat counts once", "!safe to repeat")
}

func TestLeaderThatExtendsIsSeenToRenew(t *testing.T) {
	machines.Thorough(t)
	check(t, sim.Service().Length(30*time.Second).Recovery(15*time.Second), 0, func(p *sim.Process) {
		lock, token := p.Lock(), redlock.Token{}
		for p.Sleep(time.Second) == nil {
			call, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
			token, _, _ = lock.AcquireOrExtend(call, "leader", token, 6*time.Second)
			cancel()
			if token.Remaining() > time.Second {
				stays(time.Second)(p)
			}
		}
		lock.Release(p.Context(), "leader", token)
	}).hasNoFailedRun(t, `Margin: \d`, "!No renewal was seen")
}

// The work goes on for as long as its requests succeed, so only a holder that is cut off stops early.
func TestWorkThatStopsWhenCutOffIsNotCalledBrief(t *testing.T) {
	machines.Thorough(t)
	check(t, sim.Service().Length(30*time.Second).Recovery(15*time.Second), 0, func(p *sim.Process) {
		const renew = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("EXPIRE", KEYS[1], 10) end return 0`
		rdb := clientWithTimeout(p, 200*time.Millisecond)
		if !setsLock(p, rdb) {
			return
		}
		defer p.Critical("work")()
		for range 10 {
			if p.Sleep(leaseTTL/10) != nil || rdb.Eval(p.Context(), renew, []string{"lock"}, p.Name()).Val() != int64(1) {
				return
			}
		}
	}).hasNoFailedRun(t, "stops within half of its lease if its holder is cut off", "!it is brief")
}
