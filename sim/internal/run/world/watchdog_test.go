package world

import (
	"errors"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"

	"github.com/jonboulle/clockwork"
)

func TestRealSleepNamesTheCure(t *testing.T) {
	t.Parallel()
	for name, work := range map[string]Workload{
		"once": func(*Process) { time.Sleep(time.Hour) },
		"short and often": func(p *Process) {
			for p.Sleep(10*time.Microsecond) == nil {
				time.Sleep(100 * time.Microsecond)
			}
		},
		"in a timer": func(p *Process) {
			p.Clock().AfterFunc(0, func() { time.Sleep(time.Hour) })
			p.Sleep(time.Second)
		},
	} {
		_, err := Run(scenario.Plain(1, 3), Do(work))
		if !errors.Is(err, ErrStuck) {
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
	if _, err := Run(scenario.Plain(1, 3), Do(func(*Process) { time.Sleep(time.Hour) })); err == nil {
		t.Fatal("the sleep was not noticed")
	}
	slow := func(*Process) { <-time.After(100 * time.Millisecond) } // so that the stacks are sampled
	if _, err := Run(scenario.Plain(1, 3), Do(slow)); err != nil {
		t.Error(err)
	}
}

func TestBreakpointIsNoStall(t *testing.T) {
	var s stall
	for _, step := range []struct {
		gap   time.Duration
		pulse uint64
		want  time.Duration
	}{
		{slowTick, 0, slowTick},
		{slowTick, 0, 2 * slowTick},
		{time.Minute, 0, 0}, // at a breakpoint
		{slowTick, 0, slowTick},
		{slowTick, 1, 0},
	} {
		if s.tick(s.lastTick.Add(step.gap), step.pulse); s.length != step.want {
			t.Errorf("%+v: the stall lasts %v", step, s.length)
		}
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
	impatient := func(o *options) { o.patience = time.Second }
	holdsTooLong := Do(func(p *Process) {
		own := blockingClock{p.Clock(), new(false), opens}
		p.Lock(redlock.WithClock(own)).TryAcquire(p.Context(), "k", 10*time.Second)
		*own.isClosed = true
		p.Sleep(11 * time.Second)
	})
	_, err := Run(scenario.Plain(1, 3), holdsTooLong, impatient)
	if !errors.Is(err, ErrStuck) || !strings.Contains(err.Error(), option) {
		t.Errorf("want a stuck run that names the option, got %v", err)
	}

	allowed := WithRules(func(c *config.Config) { c.AllowedWarnings = rules.Allowances{rules.UnjudgedClock} })
	if _, err := Run(scenario.Plain(1, 3), holdsTooLong, allowed); err != nil {
		t.Errorf("with the option: %v", err)
	}

	_, err = Run(scenario.Plain(1, 3), Do(func(*Process) { <-opens }), impatient)
	if !errors.Is(err, ErrStuck) || strings.Contains(err.Error(), option) {
		t.Errorf("want a stuck run that does not name the option, got %v", err)
	}
}
