package world_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"

	"github.com/jonboulle/clockwork"
)

func TestRealSleepNamesTheCure(t *testing.T) {
	t.Parallel()
	for name, work := range map[string]world.Workload{
		"once": func(*world.Process) { time.Sleep(time.Hour) },
		"short and often": func(p *world.Process) {
			for p.Sleep(10*time.Microsecond) == nil {
				time.Sleep(100 * time.Microsecond)
			}
		},
		"in a timer": func(p *world.Process) {
			p.Clock().AfterFunc(0, func() { time.Sleep(time.Hour) })
			p.Sleep(time.Second)
		},
	} {
		_, err := runner.Run(scenario.Plain(1, 3), world.Do(work))
		if !errors.Is(err, world.ErrStuck) {
			t.Fatalf("%s: got %v, want ErrStuck", name, err)
		}
		for _, want := range []string{"simtest.InBubble", "watchdog_test.go"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: the error lacks %q: %v", name, want, err)
			}
		}
	}
}

func TestSleepOfAnotherRunIsNotBlamed(t *testing.T) {
	t.Parallel()
	if _, err := runner.Run(scenario.Plain(1, 3), world.Do(func(*world.Process) { time.Sleep(time.Hour) })); err == nil {
		t.Fatal("the sleep was not noticed")
	}
	slow := func(*world.Process) { <-time.After(100 * time.Millisecond) } // so that the stacks are sampled
	if _, err := runner.Run(scenario.Plain(1, 3), world.Do(slow)); err != nil {
		t.Error(err)
	}
}

// A blockingClock blocks in Now once it is closed.
type blockingClock struct {
	clockwork.Clock
	isClosed *bool
	opens    <-chan struct{}
}

func (c blockingClock) Now() time.Time {
	if *c.isClosed {
		<-c.opens
	}
	return c.Clock.Now()
}

func TestStuckObserverNamesTheOption(t *testing.T) {
	t.Parallel()
	const option = `simtest.AllowWarnings("unjudged-clock")`
	opens := make(chan struct{})
	defer close(opens)
	holdsTooLong := world.Do(func(p *world.Process) {
		own := blockingClock{p.Clock(), new(false), opens}
		p.Lock(redlock.WithClock(own)).TryAcquire(p.Context(), "k", 10*time.Second)
		*own.isClosed = true
		p.Sleep(11 * time.Second)
	})
	_, err := runner.Run(scenario.Plain(1, 3), holdsTooLong, world.Impatient)
	if !errors.Is(err, world.ErrStuck) || !strings.Contains(err.Error(), option) {
		t.Errorf("want a stuck run that names the option, got %v", err)
	}

	allowed := world.WithRules(func(c *config.Config) { c.AllowedWarnings = rules.Allowances{rules.UnjudgedClock} })
	if _, err := runner.Run(scenario.Plain(1, 3), holdsTooLong, allowed); err != nil {
		t.Errorf("with the option: %v", err)
	}

	_, err = runner.Run(scenario.Plain(1, 3), world.Do(func(*world.Process) { <-opens }), world.Impatient)
	if !errors.Is(err, world.ErrStuck) || strings.Contains(err.Error(), option) {
		t.Errorf("want a stuck run that does not name the option, got %v", err)
	}
}
