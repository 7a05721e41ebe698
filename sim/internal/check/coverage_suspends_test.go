package check_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/check/coverage"
	"driftlock/sim/internal/space"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

// A laptopLease works under a key of 10 s, for 9 s on its clock.
type laptopLease struct {
	section    time.Duration // how long each critical section lasts
	readsDate  bool          // it compares dates, which go on in a suspend, besides monotonic readings
	callsHolds bool
}

func (l laptopLease) run(p *sim.Process) {
	wall, rdb := p.WallClock(), simredis.Client(p, "A")
	for p.Sleep(time.Second) == nil {
		until := wall.Now().Add(9 * time.Second)
		stated := until
		if l.readsDate {
			stated = until.Round(0)
		}
		isValid := func() bool { return wall.Now().Before(until) && wall.Now().Before(stated) }
		if !rdb.SetNX(p.Context(), "lease", p.Name(), 10*time.Second).Val() || !isValid() {
			continue
		}
		if l.callsHolds {
			p.Holds("lease", stated)
		}
		for isValid() && p.Context().Err() == nil {
			leave := p.Critical("work")
			clock.Sleep(p.Context(), wall, min(l.section, wall.Until(until)))
			leave()
		}
		p.Drops("lease")
	}
}

var suspends = sim.Service().With("suspend").Without("step").Without("freeze")

const excusedSuspend = `"work" at once after a suspend.* p.Holds .* deadline.Round\(0\).* Without\("freeze"\) .*\[excused-overlap:suspend\]`

func TestAdvisedHoldsChecksASuspend(t *testing.T) {
	for _, section := range []time.Duration{2 * time.Second, time.Minute} {
		t.Run(section.String(), func(t *testing.T) {
			thorough(t)
			checkStrictly(t, suspends, 50, laptopLease{section: section}.run).passes(t, excusedSuspend)
			check(t, suspends, 50, laptopLease{section: section, callsHolds: true}.run).fails(t, "Cause: the machine of c. slept")
			check(t, suspends, 50, laptopLease{section, true, true}.run).passes(t, "!excused-overlap")
		})
	}
}

// In each run c1 stalls in its section from 2 s to 14 s, and c2 enters when the key has expired.
func TestExcusedSuspendIsNamedOnlyIfItIsUnchecked(t *testing.T) {
	t.Parallel()
	lease := laptopLease{section: time.Minute}.run
	withToken := func(p *sim.Process) {
		lock := p.Lock()
		for p.Sleep(time.Second) == nil {
			if token, err := lock.TryAcquire(p.Context(), "lease", 10*time.Second); err == nil {
				leave := p.Critical("work")
				clock.Sleep(p.Context(), p.WallClock(), token.Remaining())
				leave()
			}
		}
	}
	stall := func(kind string) scenario.Fault {
		return scenario.Fault{Kind: kind, On: "c1", At: 2 * second, For: 12 * second}
	}
	later := scenario.Fault{Kind: fault.Suspend, On: "c1", At: 50 * second, For: second / 1000}
	for name, c := range map[string]struct {
		space   sim.Space
		work    sim.Workload
		faults  []scenario.Fault
		isNamed bool
	}{
		"a suspend":     {suspends, lease, []scenario.Fault{stall(fault.Suspend)}, true},
		"a pause":       {suspends, lease, []scenario.Fault{stall(fault.Pause), later}, false},
		"not asked for": {sim.Service(), lease, []scenario.Fault{stall(fault.Suspend)}, false},
		"with a token":  {suspends, withToken, []scenario.Fault{stall(fault.Suspend)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			sc := service(c.faults...)
			sc.Clients[1].Start = second / 2
			j := newJudge(t, c.work)
			o := j.Try(sc)
			if o.Failed() || o.Verdict.Unchecked().PausedSection == "" {
				t.Fatalf("want an excused overlap, got the failure %v", o.Failure)
			}
			test := j.Test()
			test.DrawnFrom = new(space.Space(c.space).Settings())
			var covered coverage.Coverage
			covered.Add(test, o)
			says(t, covered.Warnings().String(), prose.If(!c.isNamed, "!")+excusedSuspend)
		})
	}
}
