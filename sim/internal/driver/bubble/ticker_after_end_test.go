package bubble_test

import (
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

func TestAbandonedTickerFiresRarely(t *testing.T) {
	for period := time.Hour; period >= time.Microsecond; period /= 7 {
		noted := new(notes.Notes)
		abandons := sim.Do(func(p *sim.Process) { p.Clock().NewTicker(period) })
		noting := world.WithRules(func(c *config.Config) { c.Mode, c.Output.Notes = new(config.Mode), noted })
		if _, err := sim.Test(scenario.Plain(1, 1), abandons, noting, simtest.InBubble(t)); err != nil {
			t.Fatal(err)
		}
		if fired := noted.TimersOf(0); fired > 50 {
			t.Fatalf("a ticker of %v has fired %d times", period, fired)
		}
	}
}

func TestTickerOutlastsTheSleepOfItsReader(t *testing.T) {
	machines.Exclude(t) // on machines, no code runs after the end
	for period := time.Minute; period >= time.Microsecond; period /= 7 {
		for sleep := time.Minute; sleep <= 50*time.Minute; sleep += 7 * time.Minute {
			if gap, err := gapAfterSleep(t, period, sleep); err != nil || gap != period {
				t.Fatalf("after a sleep of %v, ticks of %v are %v apart, and the error is %v", sleep, period, gap, err)
			}
		}
	}
}

// gapAfterSleep returns the time between two ticks that a goroutine reads after the run, when it has slept.
func gapAfterSleep(t *testing.T, period, sleep time.Duration) (gap time.Duration, err error) {
	sleeps := sim.Do(func(p *sim.Process) {
		ticker := p.Clock().NewTicker(period)
		go func() {
			defer ticker.Stop()
			time.Sleep(sleep)
			<-ticker.Chan() // the stale tick
			last := <-ticker.Chan()
			gap = (<-ticker.Chan()).Sub(last)
		}()
	})
	_, err = sim.Test(scenario.Plain(1, 1), sleeps, simtest.InBubble(t))
	return gap, err
}
