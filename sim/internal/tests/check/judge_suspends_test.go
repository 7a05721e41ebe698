package check_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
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
			for began := wall.Now(); wall.Since(began) < l.section && isValid() && p.Context().Err() == nil; {
				clock.Sleep(p.Context(), wall, min(l.section, time.Second, wall.Until(until)))
			}
			leave()
		}
		p.Drops("lease")
	}
}

var suspends = sim.Service().With("suspend").Without("step").Without("freeze")

func TestLongSectionThatMissesASuspendGetsAdvice(t *testing.T) {
	thorough(t)
	check(t, suspends, 50, laptopLease{section: time.Minute}.run).fails(t, "Cause: the machine of c. slept", "Try: .*clock.Boottime", "!fence")
}

func TestHoldsChecksALongSectionInASuspend(t *testing.T) {
	thorough(t)
	check(t, suspends, 50, laptopLease{section: time.Minute, callsHolds: true}.run).fails(t, "Cause: the machine of c. slept")
	check(t, suspends, 50, laptopLease{time.Minute, true, true}.run).passes(t)
}

func TestMonotonicLeaseGetsAdvice(t *testing.T) {
	thorough(t)
	check(t, suspends, 50, laptopLease{section: 500 * time.Millisecond}.run).fails(t, "Cause: the machine of c. slept", "Try: .*clock.Boottime")
}

// In each run c1 stalls from 2 s to 14 s, and c2 gets the key when it has expired.
func TestNewWorkAfterASuspend(t *testing.T) {
	t.Parallel()
	checksOnce := func(p *sim.Process) {
		for rdb := simredis.Client(p, "A"); p.Sleep(time.Second) == nil; {
			if rdb.SetNX(p.Context(), "lease", p.Name(), 10*time.Second).Val() {
				for range 16 {
					stays(500 * time.Millisecond)(p)
				}
			}
		}
	}
	brief := func(p *sim.Process) {
		for rdb := simredis.Client(p, "A"); p.Sleep(time.Second) == nil; {
			if rdb.SetNX(p.Context(), "lease", p.Name(), 10*time.Second).Val() {
				leave := p.Critical("work")
				clock.Sleep(p.Context(), p.WallClock(), 4500*time.Millisecond)
				leave()
			}
		}
	}
	for name, c := range map[string]struct {
		work  sim.Workload
		stall string
		fails bool
	}{
		"a monotonic clock misses a suspend":  {laptopLease{section: 500 * time.Millisecond}.run, fault.Suspend, true},
		"a monotonic clock counts a pause":    {laptopLease{section: 500 * time.Millisecond}.run, fault.Pause, false},
		"a date counts a suspend":             {laptopLease{section: 500 * time.Millisecond, readsDate: true}.run, fault.Suspend, false},
		"a long section misses a suspend":     {laptopLease{section: time.Minute}.run, fault.Suspend, true},
		"a long section counts a pause":       {laptopLease{section: time.Minute}.run, fault.Pause, false},
		"a long section compares dates":       {laptopLease{section: time.Minute, readsDate: true}.run, fault.Suspend, false},
		"a brief section only ends its work":  {brief, fault.Suspend, false},
		"one check stands for a whole series": {checksOnce, fault.Suspend, false},
	} {
		t.Run(name, func(t *testing.T) {
			sc := service(scenario.Fault{Kind: c.stall, On: "c1", At: 2 * second, For: 12 * second})
			sc.Clients[1].Start = second / 2
			o := newJudge(t, c.work).Try(sc, judge.How{})
			if o.Overlaps.Paused == 0 {
				t.Fatal("no sections have overlapped")
			}
			if violates(o, scenario.TwoHolders) != c.fails {
				t.Errorf("the violation is %v, want one: %v", o.Violation, c.fails)
			}
		})
	}
}

// Both machines fall asleep at once. c2 wakes first and gets the key, while c1 still sleeps in its section.
func TestSuspendOfTheOtherHolderStillExcuses(t *testing.T) {
	t.Parallel()
	sc := service(
		scenario.Fault{Kind: fault.Suspend, On: "c1", At: 2*second + second/4, For: 22 * second},
		scenario.Fault{Kind: fault.Suspend, On: "c2", At: 2*second + second/4, For: 11 * second},
	)
	sc.Clients[1].Start = second / 2
	o := newJudge(t, laptopLease{section: 500 * time.Millisecond, readsDate: true}.run).Try(sc, judge.How{})
	if o.Overlaps.Paused == 0 {
		t.Fatal("no sections have overlapped")
	}
	if late := invariants.LateWorkOf(&o.Verdict); o.Failed() || len(late) > 0 {
		t.Errorf("the violation is %v, and %d sections are suspected", o.Violation, len(late))
	}
}

func TestPauseExcusesASectionForOneTTLInAnySpace(t *testing.T) {
	t.Parallel()
	for start, fails := range map[clock.Duration]bool{5 * second: false, 30 * second: true} {
		sc := service(scenario.Fault{Kind: fault.Pause, On: "c1", At: second, For: second})
		sc.Service, sc.Clients[1].Start = nil, start
		o := newJudge(t, stays(time.Duration(start+second))).Try(sc, judge.How{})
		if violates(o, scenario.TwoHolders) != fails {
			t.Errorf("with a rival at %v, the violation is %v, want one: %v", start, o.Violation, fails)
		}
	}
}
