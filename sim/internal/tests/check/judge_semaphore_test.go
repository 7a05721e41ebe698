package check_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

func TestCriticalUpToCountsHolders(t *testing.T) {
	t.Parallel()
	pause := func(on string, lasts clock.Duration) scenario.Fault {
		return scenario.Fault{Kind: "pause", On: on, At: second + second/2, For: lasts}
	}
	for name, c := range map[string]struct {
		limits [3]int // of c1, c2 and c3, which enter at 1 s, 2 s and 3 s
		stay   time.Duration
		faults []scenario.Fault
		want   string // of the violation; "": none
	}{
		"at the limit":           {limits: [3]int{3, 3, 3}, stay: 5 * time.Second},
		"one has left":           {limits: [3]int{2, 2, 2}, stay: 2 * time.Second},
		"one too many":           {limits: [3]int{2, 2, 2}, stay: 5 * time.Second, want: "c3 entered .* while c1 .* 3 holders, and 2 are allowed"},
		"the smallest limit":     {limits: [3]int{1, 3, 3}, stay: 5 * time.Second, want: "c2 entered .* while c1"},
		"a pause excuses one":    {limits: [3]int{2, 2, 2}, stay: 5 * time.Second, faults: []scenario.Fault{pause("c1", 5*second)}},
		"until a TTL after it":   {limits: [3]int{2, 2, 2}, stay: 40 * time.Second, faults: []scenario.Fault{pause("c1", 5*second)}, want: "a TTL after the pause. That makes 3"},
		"but not the others":     {limits: [3]int{2, 1, 2}, stay: 5 * time.Second, faults: []scenario.Fault{pause("c1", 5*second)}, want: "c3 entered .* while c2"},
		"a crash ends a section": {limits: [3]int{2, 2, 2}, stay: 5 * time.Second, faults: []scenario.Fault{{Kind: "crash", On: "c1", At: 2 * second}}},
	} {
		t.Run(name, func(t *testing.T) {
			sc := service(c.faults...)
			sc.Clients = scenario.Plain(3, 1).Clients
			o := newJudge(t, func(p *sim.Process) {
				n := int(p.Client()[1] - '0')
				p.Sleep(time.Duration(n) * time.Second)
				defer p.CriticalUpTo("gateway", c.limits[n-1])()
				p.Sleep(c.stay)
			}).Try(sc, judge.How{})
			if violates(o, scenario.TwoHolders) != (c.want != "") {
				t.Fatalf("violation: %v, want %q", o.Violation, c.want)
			}
			if c.want != "" {
				says(t, o.Violation.Text, c.want)
			}
		})
	}
}

// takesSlot keeps two slots in a sorted set, each for 20 s. It counts from the time that it is given, or else from that of Redis.
const takesSlot = `
local now = tonumber(ARGV[2]) or redis.call("time")[1] * 1000
redis.call("zremrangebyscore", KEYS[1], "-inf", now)
if redis.call("zcard", KEYS[1]) >= 2 then return 0 end
redis.call("zadd", KEYS[1], now + 20000, ARGV[1])
redis.call("pexpire", KEYS[1], 20000)
return 1`

func usesSemaphore(sendsOwnTime bool) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Sleep(3*time.Second) == nil {
			var now any = "none"
			if sendsOwnTime {
				now = p.WallClock().Now().UnixMilli()
			}
			sent, holder := p.Clock().Now(), fmt.Sprint(p.Name(), p.Rand("holder", 1<<40))
			got, _ := rdb.Eval(p.Context(), takesSlot, []string{"gateway"}, holder, now).Int()
			if left := 17*time.Second - p.Clock().Since(sent); got == 1 && left > 0 {
				leave := p.CriticalUpTo("gateway", 2)
				clock.Sleep(p.Context(), p.Clock(), left)
				leave()
				rdb.ZRem(context.WithoutCancel(p.Context()), "gateway", holder)
			}
		}
	}
}

func TestSemaphore(t *testing.T) {
	thorough(t)
	three := sim.Service().Clients(3, 3)
	check(t, three, 100, usesSemaphore(true)).fails(t, "3 holders, and 2 are allowed", "Cause: the clock of c")
	check(t, three, 100, usesSemaphore(false)).passes(t, "it may have several holders")
	check(t, three.Clients(2, 2), 100, usesSemaphore(false)).isRejected(t, "no more than p.CriticalUpTo allows")
}

// holdsSlotBriefly works for 100 ms in a slot that lasts 3 s. A late reply takes from that unless it counts from its request.
func holdsSlotBriefly(countsFromReply bool) sim.Workload {
	const take = `local t = redis.call("time") local now = t[1] * 1000 + math.floor(t[2] / 1000)
redis.call("zremrangebyscore", KEYS[1], "-inf", now - 3000)
if redis.call("zcard", KEYS[1]) >= 2 then return 0 end
redis.call("zadd", KEYS[1], now, ARGV[1]) return 1`
	return func(p *sim.Process) {
		began := p.Clock().Now()
		got, _ := simredis.Client(p, "A").Eval(p.Context(), take, []string{"gateway"}, p.Name()).Int()
		if countsFromReply {
			began = p.Clock().Now()
		}
		if got == 1 && p.Clock().Since(began) < 2*time.Second {
			defer p.CriticalUpTo("gateway", 2)()
			p.Sleep(100 * time.Millisecond)
		}
	}
}

func TestSlowReplyOverfillsASemaphore(t *testing.T) {
	thorough(t)
	three := sim.Service().TTL(3*time.Second).Clients(3, 3)
	check(t, three, 0, holdsSlotBriefly(true)).fails(t, "3 holders, and 2 are allowed", "Cause: the reply to .* late")
	check(t, three, 0, holdsSlotBriefly(false)).passes(t, "no deadline was checked")
}
