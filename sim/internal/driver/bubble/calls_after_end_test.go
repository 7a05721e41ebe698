package bubble

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	driftclock "driftlock/clock"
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

// A service finishes its job after a shutdown, but for 15 s at most. c2 still waits for the lock when it crashes, or when
// the run ends.
func TestDrainReachesItsTimeout(t *testing.T) {
	crashes, endsEarly := scenario.Plain(2, 1), scenario.Plain(2, 1)
	crashes.Crash("c2", 2*time.Second, time.Hour)
	endsEarly.Length(2 * time.Second)
	for name, sc := range map[string]scenario.Scenario{"crash": crashes, "end of the run": endsEarly} {
		sc.Start("c2", time.Second)
		_, err := runner.Run(sc, In(t), world.Do(func(p *world.Process) {
			ctx, cancel := driftclock.WithTimeout(context.WithoutCancel(p.Context()), p.Clock(), 15*time.Second)
			defer cancel()
			redlock.Do(ctx, p.Lock(), "k", 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
				return driftclock.Sleep(ctx, p.Clock(), time.Minute)
			})
		}))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A function of Cleanup may check what the processes have done, so their last sleeps must not outlast it.
func TestCleanupFollowsTheLastSleeps(t *testing.T) {
	sleeps := fewLate + 200
	if runtimehook.Enabled() {
		sleeps = 3 // there, Cleanup waits for a minute at most
	}
	var finished, seen atomic.Bool
	_, err := runner.Run(scenario.Plain(1, 1), In(t), world.Do(func(p *world.Process) {
		p.Cleanup(func() { seen.Store(finished.Load()) })
		for range sleeps {
			p.Clock().Sleep(time.Hour)
		}
		finished.Store(true)
	}))
	if err != nil || !seen.Load() {
		t.Errorf("the process had finished: %v; the error is %v", seen.Load(), err)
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
