package check_test

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// renewsAndDrops reports the lock on "k" under some name. It never gets near a deadline.
func renewsAndDrops(name string) sim.Workload {
	return func(p *sim.Process) {
		p.Holds(name, setOn(p, "ABC", "k", "me"))
		p.Sleep(time.Second)
		p.Holds(name, evalOn(p, "ABC", heldExtend, heldTTL))
		p.Drops(name)
	}
}

func TestHoldsWarnsOfWhatIsUnchecked(t *testing.T) {
	t.Parallel()
	steps := []scenario.Fault{{Kind: "step", On: "A", At: 2 * second, By: second}, {Kind: "step", On: "B", At: 2 * second, By: second}}
	for name, c := range map[string]struct {
		key      string
		rate     int64 // of the client's clock, in percent
		faults   []scenario.Fault
		want     event.Unchecked
		warnings string
	}{
		"covered drift":          {"k", 99, nil, event.Unchecked{}, "[]"},
		"a step ends keys early": {"k", 100, steps, event.Unchecked{}, "[]"},
		"another name":           {"job", 100, nil, event.Unchecked{UnseenKey: "job"}, "[unseen-key]"},

		// A validity of 3.958 s takes 4.9475 s, and a key lasts for 4.001 s.
		"too much drift": {"k", 80, nil, event.Unchecked{OverstatedKey: "k", Excess: 946500 * time.Microsecond}, "[overstated-deadline]"},
	} {
		sc := scenario.Plain(1, 3)
		sc.Network, sc.Faults, sc.Clients[0].Clock.Rate = network.Config{}, c.faults, clock.Ratio(c.rate, 100)
		var account coverage.Account
		j := newJudge(t, renewsAndDrops(c.key))
		j.Account = &account
		o := j.Try(sc, judge.How{})
		j.WarnOf(o)
		var names []rules.Warning
		for _, w := range account.Seen {
			names = append(names, w.Name)
			if !w.Fails() {
				t.Errorf("%s: %s fails no test", name, w.Name)
			}
		}
		if got := o.Verdict.Unchecked(); o.Failed() || got != c.want || fmt.Sprint(names) != c.warnings {
			t.Errorf("%s: got %+v and %v, want %+v and %s; %v", name, got, names, c.want, c.warnings, o.Verdict.Err())
		}
	}
}

func TestPassSaysThatNoDeadlineWasReached(t *testing.T) {
	t.Parallel()
	for pattern, w := range map[string]sim.Workload{
		"no lease of p.Holds reached its deadline": renewsAndDrops("k"),
		"!no lease of p.Holds":                     extendsBy(heldTTL),
	} {
		j := newJudge(t, w)
		var c coverage.Coverage
		c.Add(j.Test(), j.Try(scenario.Plain(1, 3), judge.How{}))
		says(t, c.Brief("here"), pattern)
		says(t, c.Summary("here"), pattern)
	}
}

// After failed attempts, each server has another placeholder for one holder's hash.
func TestHoldsOfALockInAHash(t *testing.T) {
	t.Parallel()
	const (
		extend  = `return redis.call("PEXPIRE", KEYS[1], ARGV[2])`
		acquire = `redis.call("HINCRBY", KEYS[1], ARGV[1], 1) ` + extend
	)
	for _, c := range []struct {
		after           time.Duration
		servers, script string
		want            string // the number of leases, and the violated invariants
	}{
		{time.Second, "BA", extend, "1 []"},
		{time.Second, "A", extend, "1 [trusted-too-long]"},
		{2 * heldTTL, "BA", acquire, "2 []"},
		{2 * heldTTL, "AB", acquire, "2 []"},
	} {
		v := newJudge(t, func(p *sim.Process) {
			for _, minority := range []string{"B", "C", "C"} {
				evalOn(p, minority, acquire, heldTTL)
				p.Sleep(2 * heldTTL)
			}
			p.Holds("k", evalOn(p, "ABC", acquire, heldTTL))
			p.Sleep(c.after)
			p.Holds("k", evalOn(p, c.servers, c.script, heldTTL))
			p.Sleep(heldTTL)
		}, simtest.LockKeys("k")).Try(scenario.Plain(1, 3), judge.How{}).Verdict
		if got := fmt.Sprint(len(v.Leases), v.Broken()); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
