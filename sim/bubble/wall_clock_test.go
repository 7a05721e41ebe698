package bubble_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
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
	sc.Faults = []scenario.Fault{{Kind: "step", On: "c1", At: 5 * second, By: -60 * second}}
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
		if want := (seen{time.Hour, 0, 10 * time.Second, -50 * time.Second}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
