package check_test

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/testdata/racy"

	"github.com/jonboulle/clockwork"
)

func inMemory() sim.Space { return sim.Service().Nodes(0, 0) }

// takeTogether fails if two goroutines of a client get a quota of one.
func takeTogether(between func()) sim.Workload {
	return func(p *sim.Process) {
		var quota racy.Quota
		var taken atomic.Int32
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				if quota.Take(between) && taken.Add(1) > 1 {
					p.Fatalf("taken twice")
				}
			})
		}
		both.Wait()
	}
}

func TestPreemption(t *testing.T) {
	onMachines(t)
	fake := clockwork.NewFakeClock()
	t.Run("at a reading", func(t *testing.T) {
		r := check(t, inMemory(), 0, takeTogether(racy.ReadClock))
		r.fails(t, `true time 0s`, `Cause: a goroutine of c\d was preempted after it read the clock at racy.go:\d+ from racy.go:\d+`)
		if file := string(r.small.AppendJSON(nil)); strings.Contains(file, ".go:") || !strings.Contains(file, "racy.ReadClock") {
			t.Errorf("the file must name the function, and no line:\n%s", file)
		}
	})
	t.Run("at a mutex of a dependency", func(t *testing.T) {
		check(t, inMemory(), 0, takeTogether(func() { fake.Now() })).fails(t, `before it locked a mutex at clockwork/clockwork.go:\d+`)
	})
	t.Run("not at a reading in a test file", func(t *testing.T) {
		check(t, inMemory(), 20, takeTogether(func() { _ = time.Now() })).passes(t)
	})
	t.Run("not with a mutex", func(t *testing.T) {
		check(t, inMemory(), 20, takeTogether(func() {
			own := new(sync.Mutex)
			own.TryLock() // unlike Lock, it is no place
			racy.ReadClock()
			own.Unlock()
		})).passes(t)
	})
	t.Run("ruled out", func(t *testing.T) {
		check(t, inMemory().Without("preempt"), 20, takeTogether(racy.ReadClock)).passes(t, "rules out: preempt")
		check(t, inMemory().Calm(), 20, takeTogether(racy.ReadClock)).isRejected(t, "no-evidence")
	})
}

// A scenario file names the place so.
func TestPreemptionNeedsOnlyAFunctionName(t *testing.T) {
	onMachines(t)
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: fault.Preempt, On: "c1", Call: "clock", Key: "driftlock/testdata/racy.ReadClock"}}
	if o := newJudge(t, takeTogether(racy.ReadClock)).Try(sc, judge.How{}); o.Kind != outcome.Fatal {
		t.Errorf("the failure is %v:\n%s", o.Kind, report.Trace(o))
	}
}

func TestRandomPreemptionGetsItsPlace(t *testing.T) {
	onMachines(t)
	s := search.New(newJudge(t, takeTogether(racy.ReadClock)), space.Space(inMemory()), search.Config{})
	for seed := range uint64(100) {
		if o := s.Seed(seed); o != nil {
			says(t, string(o.Scenario.AppendJSON(nil))+report.Trace(o),
				`"call": "clock", "key": "driftlock/testdata/racy.ReadClock"`, `was preempted after it read the clock at racy.go`)
			return
		}
	}
	t.Error("no random scenario has failed")
}

func TestOnlyItsOwnMachineOvertakes(t *testing.T) {
	onMachines(t)
	check(t, inMemory(), 20, func(p *sim.Process) {
		quota := p.Shared("quota", func() any { return new(racy.Quota) }).(*racy.Quota)
		taken := p.Shared("taken", func() any { return new(atomic.Int32) }).(*atomic.Int32)
		go func() {}() // so that the place is worth a run
		began := p.TrueTime()
		if quota.Take(racy.ReadClock) && taken.Add(1) > 1 || p.TrueTime() != began {
			p.Fatalf("another machine has come between, or time has passed")
		}
	}).passes(t, " 1 preempted place")
}

func TestRequestOfTheSameInstantOvertakes(t *testing.T) {
	onMachines(t)
	host := simtest.HTTPHost("quota", func(p *sim.Process) http.Handler {
		var quota racy.Quota
		var taken atomic.Int32
		return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if quota.Take(racy.ReadClock) && taken.Add(1) > 1 {
				p.Fatalf("taken twice")
			}
		})
	})
	aimedOnly(t, inMemory(), func(*sim.Process) {
		if reply, err := (&http.Client{Timeout: time.Second}).Get("http://quota"); err == nil {
			reply.Body.Close()
		}
	}, host).fails(t, "a goroutine of quota was preempted")
}

func TestSpinWaitsForNoPreemptedGoroutine(t *testing.T) {
	onMachines(t)
	check(t, inMemory(), 0, func(p *sim.Process) {
		var done atomic.Bool
		began := p.TrueTime()
		go func() {
			racy.ReadClock()
			done.Store(true)
		}()
		for !done.Load() {
			runtime.Gosched()
		}
		if p.TrueTime() != began {
			p.Fatalf("time has passed")
		}
	}).passes(t)
}

func takesSpinLock() sim.Workload {
	var locked int32 // it outlives a run, so each must release it
	return func(*sim.Process) {
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				for !atomic.CompareAndSwapInt32(&locked, 0, 1) {
				}
				racy.ReadClock()
				atomic.StoreInt32(&locked, 0)
			})
		}
		both.Wait()
	}
}

func TestSpinLockIsNoFailure(t *testing.T) {
	onMachines(t)
	check(t, inMemory(), 20, takesSpinLock()).passes(t, "stopped preempting in .*racy.ReadClock: another")
}

// A spin can't be told from a real machine that has stalled.
func TestSavedFailureIsNeverVoid(t *testing.T) {
	onMachines(t)
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: fault.Preempt, On: "c1", Call: "clock", Key: "driftlock/testdata/racy.ReadClock"}}
	o := newJudge(t, takesSpinLock()).Rule(sc, judge.AsItIs, judge.How{}).Final
	if !o.Failed() || !strings.Contains(report.Of(o, "", nil), "spins on memory") {
		t.Errorf("the failure is %v: %v", o.Kind, o.Err)
	}
}

func expectsInstant(p *sim.Process) {
	racy.ReadClock()
	if !racy.IsInstant() {
		p.Fatalf("two readings differ")
	}
}

func TestTicks(t *testing.T) {
	onMachines(t)
	check(t, inMemory(), 0, expectsInstant).fails(t, `Cause: the clock of c\d ticked between two readings at racy.go:\d+`)
	noPauses := func(sc *sim.Scenario) { sc.Faults = nil }
	for _, sp := range []sim.Space{
		inMemory().Without("tick"), inMemory().Calm(), inMemory().Without("pause"), inMemory().Pauses(0, 0), inMemory().Edit(noPauses),
		inMemory().Drift(0), inMemory().Skew(0),
	} {
		check(t, sp, 20, expectsInstant).hasNoFailedRun(t)
	}
}

func TestTickingClockIsOneThatGoAllows(t *testing.T) {
	onMachines(t)
	clocks := map[string]func(*sim.Process) clockwork.Clock{
		"package time": func(*sim.Process) clockwork.Clock { return clockwork.NewRealClock() },
		"p.Clock":      (*sim.Process).Clock,
	}
	for name, clockOf := range clocks {
		sc := service()
		sc.Aimed = []scenario.Aimed{{Kind: fault.Tick, On: "c1"}}
		o := newJudge(t, first(func(p *sim.Process) {
			c := clockOf(p)
			start := c.Now()
			for _, sleep := range []time.Duration{time.Second, 1, 500, time.Second, time.Millisecond, time.Second} {
				var last time.Time
				for range 2000 {
					last = c.Now()
				}
				if ahead := last.Sub(start) - p.TrueTime(); ahead <= 0 || ahead >= time.Microsecond {
					p.Fatalf("the readings are %v ahead", ahead)
				}
				if at := <-c.After(0); at.Before(last) {
					p.Fatalf("a timer shows %v less than the last reading", last.Sub(at))
				}
				c.Sleep(sleep)
				now := c.Now()
				if now.Sub(last) < sleep || now.Sub(start) != p.TrueTime() {
					p.Fatalf("a sleep of %v took %v, and the first reading after it is %v at %v", sleep, now.Sub(last), now.Sub(start), p.TrueTime())
				}
			}
		})).Try(sc, judge.How{})
		if o.Failed() {
			t.Errorf("%s: %s", name, report.Of(o, "", nil))
		}
	}
}

func TestFaultsInTheCodeAreChecked(t *testing.T) {
	for want, a := range map[string]scenario.Aimed{
		`"SET" is not one of clock, mutex`: {Kind: fault.Preempt, Call: "SET"},
		`"mutex" is not one of clock`:      {Kind: fault.Tick, Call: "mutex"},
		"nth: not allowed for tick":        {Kind: fault.Tick, Nth: 2},
		"for: not allowed for silence":     {Kind: fault.Silence, For: clock.Duration(time.Second)},
	} {
		sc := service()
		a.On = "c1"
		sc.Aimed = []scenario.Aimed{a}
		if got := fmt.Sprint(sc.Check()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
