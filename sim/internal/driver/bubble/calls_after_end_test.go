package bubble

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// A watchedDriver counts the steps that the watchdog sees, and notes whether turns pile up meanwhile.
type watchedDriver struct {
	bubbleDriver
	steps     atomic.Int64
	mostTurns int // mu guards it
}

func (d *watchedDriver) OnStep(f func()) {
	d.bubbleDriver.OnStep(func() {
		f()
		d.steps.Add(1)
		d.mu.Lock()
		defer d.mu.Unlock()
		d.mostTurns = max(d.mostTurns, len(d.turns))
	})
}

// A client still waits in Do when the run ends, with a context of its own. As in any outage, that call gives up.
func TestWaiterGivesUpAfterTheRun(t *testing.T) {
	if runtimehook.Enabled() {
		t.Skip("it tests the driver of a build without machines")
	}
	if _, err := runner.Run(scenario.Plain(2, 3), In(t), world.Do(workForAnHour)); err != nil {
		t.Fatal(err)
	}
}

func workForAnHour(p *world.Process) {
	redlock.Do(context.Background(), p.Lock(), "k", 10*time.Second, func(context.Context, redlock.Token) error {
		p.Clock().Sleep(time.Hour)
		return nil
	})
}

// A client that calls Do again and again retries until the limit of late calls. That must neither get ever slower, nor
// look like a stuck run.
func TestDoThatOutlastsTheRun(t *testing.T) {
	machines.Thorough(t)
	if runtimehook.Enabled() {
		t.Skip("it tests the driver of a build without machines")
	}
	d := new(watchedDriver)
	inBubble := world.DrivenBy(func(w *world.World) world.Driver {
		d.w, d.t, d.driver = w, t, d
		return d
	})
	_, err := runner.Run(scenario.Plain(2, 3), inBubble, world.Do(func(p *world.Process) {
		for {
			workForAnHour(p)
		}
	}))
	if !errors.Is(err, ErrLeft) || !strings.Contains(err.Error(), "return when p.Context() ends") {
		t.Fatal(err)
	}
	if steps := d.steps.Load(); steps < maxLate {
		t.Errorf("the watchdog has seen %d steps, want one for each of at least %d late calls", steps, maxLate)
	}
	if d.mostTurns > 100 {
		t.Errorf("%d turns have piled up", d.mostTurns)
	}
}
