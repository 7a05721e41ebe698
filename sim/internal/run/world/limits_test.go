package world_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// TestStuck: if a process blocks on something outside of the simulation, the error shows its
// stack.
func TestStuck(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	t.Parallel()
	var mu sync.Mutex
	mu.Lock()
	for _, c := range []struct {
		name string
		line string // of the stack
		do   world.Workload
	}{
		{"channel", "chan receive", func(p *world.Process) { <-make(chan int) }},
		{"mutex", "Mutex", func(p *world.Process) { mu.Lock() }},
		{"real time", "time.Sleep", func(p *world.Process) { time.Sleep(time.Hour) }},
		{"channel in a timer", "TestStuck.func4.1", func(p *world.Process) {
			p.Clock().AfterFunc(time.Second, func() { <-make(chan int) })
			p.Sleep(time.Minute)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			_, err := runner.Run(scenario.Plain(1, 3), world.Do(c.do), world.Impatient)
			if !errors.Is(err, world.ErrStuck) || !strings.Contains(err.Error(), c.line) {
				t.Errorf("%v", err)
			}
		})
	}
}

// TestTooLong: if code never waits, or timers set each other for ever, the run ends with an
// error before it fills the memory.
func TestTooLong(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]world.Workload{
		"reads the clock": func(p *world.Process) {
			for until := p.Clock().Now().Add(time.Second); p.Clock().Now().Before(until); {
			}
		},
		"sets a timer in a timer": func(p *world.Process) {
			var again func()
			again = func() { clock.Go(p.Clock(), again) }
			again()
			p.Sleep(time.Second)
		},
		"works long": func(p *world.Process) {
			for p.Context().Err() == nil {
				p.Sleep(time.Microsecond)
			}
		},
	} {
		r := runner.New(world.Do(w), world.WithFewerEvents(100_000, nil))
		if _, err := r.Run(scenario.Plain(1, 3)); !errors.Is(err, world.ErrTooLong) {
			t.Errorf("%s: %v, want %v", name, err, world.ErrTooLong)
		}
		r.Close()
	}
}

// TestTooManySteps: a Runner can be used again after a run that was too long.
func TestTooManySteps(t *testing.T) {
	t.Parallel()
	for _, steps := range [][]scenario.Step{
		{{Do: "sleep", For: 1}},
		{{Do: "acquire", Key: "k"}, {Do: "release", Key: "k"}},
	} {
		r := runner.New(world.WithFewerEvents(10_000, nil))
		sc := scenario.Plain(1, 3)
		sc.Clients[0].Repeat, sc.Clients[0].Steps, sc.Until = 1_000_000, steps, clock.Duration(time.Hour)
		if _, err := r.Run(sc); !errors.Is(err, world.ErrTooLong) {
			t.Errorf("%v: %v, want %v", steps, err, world.ErrTooLong)
		}
		if h, err := r.Run(scenario.Plain(3, 5)); err != nil || h.Len() == 0 {
			t.Errorf("after %v: %v", steps, err)
		}
		r.Close()
	}
}

// TestStandstill: a loop in which no time passes is reported as such, long before the event limit.
func TestStandstill(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]world.Workload{
		"polls its token": func(p *world.Process) {
			lock := p.Lock()
			token, _ := lock.Acquire(p.Context(), "k", time.Second)
			defer lock.Release(p.Context(), "k", token)
			for token.Valid() {
			}
		},
		"sets a timer in a timer": func(p *world.Process) {
			var again func()
			again = func() { clock.Go(p.Clock(), again) }
			again()
			p.Sleep(time.Second)
		},
	} {
		_, err := runner.Run(scenario.Plain(1, 3), world.Do(w))
		if !errors.Is(err, world.ErrTooLong) || !strings.Contains(err.Error(), "time stands still") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestEventLimitAtEveryStep: the limit may strike anywhere in a renewal, also under a mutex of the lock.
func TestEventLimitAtEveryStep(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 3)
	sc.Until = clock.Duration(time.Hour)
	sc.Clients[0].Steps = []scenario.Step{{Do: "acquire", Key: "k"}, {Do: "watch", Key: "k", For: sc.Until}}
	for most := 1; most < 300; most++ {
		_, err := runner.Run(sc, world.WithFewerEvents(most, nil))
		if !errors.Is(err, world.ErrTooLong) || !strings.Contains(err.Error(), "limit of") {
			t.Fatalf("at most %d events: %v", most, err)
		}
	}
}
