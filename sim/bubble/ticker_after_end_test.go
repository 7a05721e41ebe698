package bubble_test

import (
	"testing"
	"time"

	"driftlock/internal/run/config"
	"driftlock/internal/run/notes"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/sim/world"
)

func TestAbandonedTickerFiresRarely(t *testing.T) {
	for period := time.Hour; period >= time.Microsecond; period /= 7 {
		noted := new(notes.Notes)
		abandons := sim.Do(func(p *sim.Process) { p.Clock().NewTicker(period) })
		noting := world.WithRules(func(c *config.Config) { c.Mode, c.Notes = new(config.Mode), noted })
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
	var gap time.Duration
	sleeps := sim.Do(func(p *sim.Process) {
		ticker := p.Clock().NewTicker(time.Millisecond)
		go func() {
			defer ticker.Stop()
			time.Sleep(10 * time.Minute)
			<-ticker.Chan() // the stale tick
			last := <-ticker.Chan()
			gap = (<-ticker.Chan()).Sub(last)
		}()
	})
	if _, err := sim.Test(scenario.Plain(1, 1), sleeps, simtest.InBubble(t)); err != nil || gap != time.Millisecond {
		t.Errorf("%v; the ticks are %v apart once they are read again", err, gap)
	}
}
