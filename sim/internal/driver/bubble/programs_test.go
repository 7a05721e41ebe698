package bubble_test

import (
	"context"
	"errors"
	"math/rand"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	"weak"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// plain returns a scenario with two clients, of sim.Service or of an older space.
func plain(service bool, seed uint64) sim.Scenario {
	sc := scenario.Plain(2, 1)
	sc.Seed, sc.Until = seed, 60*second
	if service {
		sc.Service = &scenario.Service{Recovery: second, Shutdown: second}
	}
	return sc
}

func mustRun(t *testing.T, sc sim.Scenario, code sim.Workload) *history.History {
	t.Helper()
	h, err := runner.Run(sc, simtest.InBubble(t), sim.Do(code))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestCheckThenActUnderAMutex(t *testing.T) {
	machines.Need(t)
	found := map[bool]int{}
	for seed := range uint64(80) {
		service, twice := seed%2 == 0, false
		mustRun(t, plain(service, seed), func(p *sim.Process) {
			var mu sync.Mutex
			var both sync.WaitGroup
			started := 0
			add := func(n int) int { mu.Lock(); defer mu.Unlock(); started += n; return started }
			for range 2 {
				both.Go(func() {
					if add(0) == 0 && add(1) > 1 && p.Client() == "c1" {
						twice = true
					}
				})
			}
			both.Wait()
		})
		if twice {
			found[service]++
		}
	}
	t.Logf("found in %d of 40 runs", found[true])
	if found[true] < 8 || found[false] > 0 {
		t.Errorf("found in %d of 40 runs of a service, and in %d of others", found[true], found[false])
	}
}

// Only the first run initializes something, and each advances the generator.
func TestFirstRunRepeats(t *testing.T) {
	machines.Need(t)
	for seed := range uint64(20) {
		var mu sync.Mutex
		jitter, initialize := rand.New(rand.NewSource(1)), sync.OnceFunc(func() { mu.Lock(); defer mu.Unlock() })
		code := func(p *sim.Process) {
			var all sync.WaitGroup
			for i := range 4 {
				all.Go(func() {
					initialize()
					mu.Lock()
					defer mu.Unlock()
					p.Logf("%d draws %d", i, jitter.Int63())
				})
			}
			all.Wait()
		}
		first := mustRun(t, plain(true, seed), code).Hash()
		if mustRun(t, plain(true, seed), code).Hash() != first {
			t.Errorf("seed %d: the second run differs", seed)
		}
	}
}

// A row is a time in a fake database.
type row struct {
	sync.Mutex
	written time.Time
}

// age returns how old the row is by the caller's clock, or writes it if it is the first.
func (r *row) age(now time.Time) time.Duration {
	r.Lock()
	defer r.Unlock()
	if r.written.IsZero() {
		r.written = now
	}
	return now.Sub(r.written)
}

func TestTimeInAFakeDatabase(t *testing.T) {
	machines.Need(t)
	for service, want := range map[bool]time.Duration{false: time.Second, true: time.Hour + time.Second} {
		sc := plain(service, 1)
		sc.Clients[1].Clock.Offset = clock.Duration(time.Hour)
		var lease, ofClock row
		mustRun(t, sc, func(p *sim.Process) {
			if p.Client() == "c1" {
				lease.age(time.Now())
				ofClock.age(p.Clock().Now())
				return
			}
			time.Sleep(time.Second)
			if age, other := lease.age(time.Now()), ofClock.age(time.Now()); age != want || other != want {
				t.Errorf("service %v: the rows are %v and %v old, want %v", service, age, other, want)
			}
			if left := time.Until(p.Clock().Now().Add(time.Second)); left != time.Second {
				t.Errorf("service %v: %v are left of a second on the client's own clock", service, left)
			}
		})
	}
}

func TestTimeFromBeforeARestart(t *testing.T) {
	machines.Need(t)
	sc := plain(true, 1)
	sc.Faults = []scenario.Fault{
		{Kind: "step", On: "c1", At: second, By: 100 * second},
		{Kind: "crash", On: "c1", At: 2 * second, For: second},
	}
	var lease row
	var age time.Duration
	mustRun(t, sc, func(p *sim.Process) {
		if p.Client() == "c1" {
			age = lease.age(time.Now())
		}
		p.Sleep(10 * time.Second)
	})
	if age != 103*time.Second {
		t.Errorf("the row is %v old, and 103 s by the wall clock", age)
	}
}

func TestLeftoverGoroutinesKeepNothing(t *testing.T) {
	var runs []weak.Pointer[sim.Process]
	for range 100 {
		on(t, "c1", func(p *sim.Process) {
			runs = append(runs, weak.Make(p))
			go func() {
				for range time.Tick(time.Minute) {
					p.Name()
				}
			}()
		})
	}
	runtime.GC()
	kept := slices.DeleteFunc(runs, func(run weak.Pointer[sim.Process]) bool { return run.Value() == nil })
	if len(kept) > 50 { // each thread remembers the last timer that it has fired
		t.Errorf("%d of 100 runs are still in memory", len(kept))
	}
}

func TestCancelledDial(t *testing.T) {
	cause := errors.New("shutting down")
	mustRun(t, plain(false, 1), func(p *sim.Process) {
		dial := func(ctx context.Context) (net.Conn, error) {
			return simredis.Dialer(p, "A")(ctx, "tcp", "")
		}
		ctx, cancel := context.WithCancelCause(p.Context())
		cancel(cause)
		if _, err := dial(ctx); !errors.Is(err, context.Canceled) || !errors.Is(err, cause) {
			t.Errorf("cancelled: %v", err)
		}
		ctx, stop := context.WithTimeoutCause(p.Context(), 0, cause)
		defer stop()
		if _, err := dial(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("too late: %v", err)
		}
	})
}
