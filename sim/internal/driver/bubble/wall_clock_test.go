package bubble_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
)

// onEachDriver runs a test under sim.Run alone, and in a bubble. Under "replay test" the bubble has machines.
func onEachDriver(t *testing.T, test func(t *testing.T, driver ...sim.Option)) {
	t.Run("coroutines", func(t *testing.T) { test(t) })
	t.Run("bubble", func(t *testing.T) { test(t, simtest.InBubble(t)) })
}

// steppedBack has one client that is an hour ahead, and is set back by a minute after 5 s.
func steppedBack() scenario.Scenario {
	sc := scenario.Plain(1, 1)
	sc.Date, sc.Until = time.Date(2031, time.May, 4, 0, 0, 0, 0, time.UTC), clock.Duration(10*time.Minute)
	sc.Clients[0].Clock.Offset = clock.Duration(time.Hour)
	sc.Faults = []scenario.Fault{{Kind: fault.Step, On: "c1", At: 5 * second, By: -60 * second}}
	return sc
}

func TestWallClockShowsOffsetAndStep(t *testing.T) {
	type seen struct{ offset, offsetOfClock, slept, byDates time.Duration }
	onEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		sc, got := steppedBack(), seen{}
		code := func(p *sim.Process) {
			wall := p.WallClock()
			before := wall.Now()
			got.offset, got.offsetOfClock = before.Sub(sc.Date), p.Clock().Now().Sub(sc.Date)
			wall.Sleep(10 * time.Second)
			got.slept, got.byDates = wall.Since(before), wall.Since(before.Round(0))
		}
		if _, err := sim.Run(sc, append(driver, sim.Do(code))...); err != nil {
			t.Fatal(err)
		}
		if want := (seen{time.Hour, time.Hour, 10 * time.Second, -50 * time.Second}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestNotesSayWhetherADateWasRead(t *testing.T) {
	onEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		for name, c := range map[string]struct {
			code  sim.Workload
			reads bool
		}{
			"Sleep":     {func(p *sim.Process) { p.Clock().Sleep(time.Second) }, false},
			"Now":       {func(p *sim.Process) { p.Clock().Now() }, true},
			"WallClock": {func(p *sim.Process) { p.WallClock() }, true},
		} {
			var noted notes.Notes
			withNotes := world.WithRules(func(c *config.Config) { c.Output.Notes, c.Mode = &noted, new(config.Mode) })
			if _, err := sim.Run(scenario.Plain(2, 1), append(driver, withNotes, sim.Do(c.code))...); err != nil {
				t.Fatal(err)
			}
			if noted.ReadsWall != c.reads {
				t.Errorf("with %s, ReadsWall is %v", name, noted.ReadsWall)
			}
		}
	})
}

// generatedMachines returns each client of some generated scenarios as a scenario of its own, with its clock and with
// the faults that change its clocks or stop it.
func generatedMachines(t *testing.T) (list []scenario.Scenario) {
	kinds := []string{fault.Step, fault.Freeze, fault.Rate, fault.Suspend, fault.Pause}
	spaces := []sim.Space{sim.Service().With("suspend"), sim.Service().Skew(time.Second), sim.Faulty().VaryLock()}
	seen := map[string]bool{}
	for seed := range uint64(150) {
		generated := sim.Generate(spaces[seed%3], seed)
		for _, c := range generated.Clients {
			sc := scenario.Plain(1, 1)
			sc.Seed, sc.Until, sc.Date = seed, generated.Until, steppedBack().Date
			sc.Clients[0].Clock, sc.Clients[0].ProgramClock = c.Clock, c.ProgramClock
			for _, f := range generated.Faults {
				if f.On == c.Name && slices.Contains(kinds, f.Kind) {
					f.On = "c1"
					sc.Faults = append(sc.Faults, f)
					seen[f.Kind] = true
				}
			}
			seen["offset"] = seen["offset"] || c.Clock.Offset != 0
			seen["wall"] = seen["wall"] || c.ProgramClock == scenario.Wall && slices.ContainsFunc(sc.Faults, isStep)
			list = append(list, sc)
		}
	}
	if len(seen) < len(kinds)+2 || !seen["offset"] || !seen["wall"] {
		t.Fatalf("the scenarios no longer reach every case: %v", seen)
	}
	return list
}

func isStep(f scenario.Fault) bool { return f.Kind == fault.Step }

// A wallReading is what Process.WallClock has shown at a true time.
type wallReading struct {
	at      time.Duration
	elapsed time.Duration // by Sub, since the first reading
	date    time.Duration // since the Date of the scenario
}

// readWallClock reads the clock throughout a run. In between it waits for a sleep and for a timeout in turn.
func readWallClock(t *testing.T, sc scenario.Scenario, driver ...sim.Option) (readings []wallReading) {
	t.Helper()
	wait := time.Duration(sc.Until)/20 + 7
	code := func(p *sim.Process) {
		wall := p.WallClock()
		first := wall.Now()
		for now := first; p.Context().Err() == nil; now = wall.Now() {
			readings = append(readings, wallReading{p.TrueTime(), now.Sub(first), now.Sub(sc.Date)})
			if len(readings)%2 == 0 {
				clock.Sleep(p.Context(), wall, wait)
			} else {
				ctx, cancel := clock.WithTimeout(p.Context(), wall, wait)
				clock.Sleep(ctx, wall, 2*wait)
				cancel()
			}
			if took := wall.Since(now); took < wait && p.Context().Err() == nil {
				t.Errorf("seed %d: a wait of %v took %v", sc.Seed, wait, took)
			}
		}
	}
	if _, err := sim.Run(sc, append(driver, sim.Do(code))...); err != nil {
		t.Fatalf("seed %d: %v", sc.Seed, err)
	}
	return readings
}

// Compared with the same machine without its offset and steps, each date is off by exactly those, and all waits and
// durations are the same.
func TestWallClockOfGeneratedMachines(t *testing.T) {
	machines.Thorough(t)
	onEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		for _, sc := range generatedMachines(t) {
			steady := sc.Clone()
			steady.Clients[0].Clock.Offset, steady.Faults = 0, slices.DeleteFunc(steady.Faults, isStep)
			got, without := readWallClock(t, sc, driver...), readWallClock(t, steady, driver...)
			if len(got) != len(without) {
				t.Fatalf("seed %d: %d readings, but %d without steps", sc.Seed, len(got), len(without))
			}
			for i, want := range without {
				want.date += wallError(sc, want.at)
				rounding := time.Duration(len(sc.Faults)) // a clock that drifts may lose a nanosecond at each step
				if got[i].at != want.at || got[i].elapsed != want.elapsed || (got[i].date-want.date).Abs() > rounding {
					t.Fatalf("seed %d: got %+v, want %+v", sc.Seed, got[i], want)
				}
			}
		}
	})
}

// wallError returns the offset of the only client, plus its steps up to a true time.
func wallError(sc scenario.Scenario, at time.Duration) time.Duration {
	sum := sc.Clients[0].Clock.Offset
	for _, f := range sc.Faults {
		if isStep(f) && time.Duration(f.At) <= at {
			sum += f.By
		}
	}
	return time.Duration(sum)
}

// Under "replay test" the bubble's clock is package time itself, so this compares the imitation with the original.
func TestWallClockIsTheSameOnEachDriver(t *testing.T) {
	for _, sc := range generatedMachines(t) {
		got, want := readWallClock(t, sc), readWallClock(t, sc, simtest.InBubble(t))
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d:\ncoroutines: %v\nbubble:     %v", sc.Seed, got, want)
		}
	}
}

// suspended is steppedBack, and the machine is also suspended from 6 s to 9 s.
func suspended() scenario.Scenario {
	sc := steppedBack()
	sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Suspend, On: "c1", At: 6 * second, For: 3 * second})
	return sc
}

func TestWallClockTicksThroughStepAndSuspend(t *testing.T) {
	sc, got := suspended(), []wallReading(nil)
	code := func(p *sim.Process) {
		first, ticker := p.WallClock().Now(), p.WallClock().NewTicker(4*time.Second)
		defer ticker.Stop()
		for range 3 {
			tick := <-ticker.Chan()
			got = append(got, wallReading{p.TrueTime(), tick.Sub(first), tick.Sub(sc.Date)})
		}
	}
	if _, err := sim.Run(sc, simtest.InBubble(t), sim.Do(code)); err != nil {
		t.Fatal(err)
	}
	const s = time.Second
	want := []wallReading{
		{at: 4 * s, elapsed: 4 * s, date: time.Hour + 4*s},
		{at: 11 * s, elapsed: 8 * s, date: time.Hour - time.Minute + 11*s},
		{at: 15 * s, elapsed: 12 * s, date: time.Hour - time.Minute + 15*s},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// deadlineOfLease returns the true time until which the only holder of a run trusts its lock.
func deadlineOfLease(t *testing.T, sc scenario.Scenario, code sim.Workload, driver ...sim.Option) time.Duration {
	t.Helper()
	v, err := sim.Test(sc, append(driver, sim.Do(code))...)
	if err != nil || len(v.Leases) != 1 {
		t.Fatalf("%d leases, and the error %v", len(v.Leases), err)
	}
	return time.Duration(v.Leases[0].Deadline)
}

func TestHoldsUntilATimeOfWallClock(t *testing.T) {
	const s = time.Second
	deadlines := []struct {
		name string
		of   func(own, wall time.Time) time.Time // of Process.Clock and of Process.WallClock
		want time.Duration
	}{
		{"monotonic", func(_, wall time.Time) time.Time { return wall }, 13 * s},
		{"rounded", func(_, wall time.Time) time.Time { return wall.Round(0) }, 70 * s},
		{"UTC", func(_, wall time.Time) time.Time { return wall.UTC() }, 70 * s},
		{"number", func(_, wall time.Time) time.Time { return time.UnixMilli(wall.UnixMilli()) }, 70 * s},
		{"Process.Clock", func(own, _ time.Time) time.Time { return own }, 10 * s},
	}
	onEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		for _, d := range deadlines {
			code := func(p *sim.Process) {
				p.Holds("k", d.of(p.Clock().Now().Add(10*s), p.WallClock().Now().Add(10*s)))
				p.Sleep(2 * time.Minute)
			}
			if got := deadlineOfLease(t, suspended(), code, driver...); got != d.want {
				t.Errorf("%s: the lease ends at %v, want %v", d.name, got, d.want)
			}
		}
	})
}

// The wall clock is fast, ahead and set back, and none of that may make the lease look different than on Process.Clock.
func TestLockOnWallClock(t *testing.T) {
	type wrapped struct{ clockwork.Clock }
	sc := steppedBack()
	sc.Clients[0].Clock.Rate = clock.Ratio(1005, 1000)
	deadlineOn := func(clockOf func(*sim.Process) clockwork.Clock) time.Duration {
		code := func(p *sim.Process) {
			p.Lock(redlock.WithClock(clockOf(p))).TryAcquire(p.Context(), "k", 10*time.Second)
			p.Sleep(time.Minute)
		}
		return deadlineOfLease(t, sc, code, simtest.InBubble(t))
	}
	want := deadlineOn((*sim.Process).Clock)
	if got := deadlineOn((*sim.Process).WallClock); got != want {
		t.Errorf("the lease ends at %v, want %v", got, want)
	}
	if got := deadlineOn(func(p *sim.Process) clockwork.Clock { return wrapped{p.WallClock()} }); got != want {
		t.Errorf("on a wrapper, the lease ends at %v, want %v", got, want)
	}
}

// A lease whose rivals compare its expiry date with their own clocks loses the whole skew from its margin.
func TestSkewReachesWallClock(t *testing.T) {
	machines.Thorough(t)
	const ttl, allowance, skew = 5 * time.Second, 1500 * time.Millisecond, time.Second
	const take = `if tonumber(redis.call("GET", KEYS[1]) or "0") > tonumber(ARGV[1]) then return 0 end
		redis.call("SET", KEYS[1], ARGV[2]) return 1`
	code := func(p *sim.Process) {
		rdb, wall := simredis.Client(p, "A"), p.WallClock()
		for isDone := false; !isDone && p.Sleep(300*time.Millisecond) == nil; {
			now := wall.Now()
			ctx, cancel := clock.WithTimeout(p.Context(), wall, ttl-allowance)
			won, _ := rdb.Eval(ctx, take, []string{"row"}, now.UnixMilli(), now.Add(ttl).UnixMilli()).Int()
			isDone = won == 1 && ctx.Err() == nil
			if isDone {
				leave := p.Critical("row")
				<-ctx.Done()
				leave()
			}
			cancel()
		}
	}
	margins := simtest.Margins(t, sim.Service().TTL(ttl).Durable().Drift(100*clock.PPM).Skew(skew), code)
	if len(margins) != 1 || margins[0].Value == nil {
		t.Fatalf("the margins are %v, want one", margins)
	}
	if got, want := time.Duration(*margins[0].Value), allowance-skew; (got - want).Abs() > 3*time.Millisecond {
		t.Errorf("the margin is %v, want %v", got, want)
	}
}
