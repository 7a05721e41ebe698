package bubble_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/driver/bubble"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// run runs code on two clients and three servers. The clock of c1 runs at half the speed.
func run(t *testing.T, code sim.Workload, faults ...scenario.Fault) (*history.History, error) {
	sc := scenario.Plain(2, 3)
	sc.Clients[0].Clock.Rate, sc.Faults = clock.Ratio(1, 2), faults
	return runner.Run(sc, simtest.InBubble(t), sim.Do(code))
}

// TestLeft: the error shows the goroutine that does not end.
func TestLeft(t *testing.T) {
	for _, code := range []sim.Workload{
		func(p *sim.Process) {
			go func() { <-make(chan int) }()
			if simtest.OnMachines() { // there only a process must end
				select {}
			}
		},
		func(p *sim.Process) {
			for { // the end of the run does not end it
				p.Sleep(time.Second)
			}
		},
	} {
		if _, err := run(t, code); !errors.Is(err, bubble.ErrLeft) || !strings.Contains(err.Error(), "TestLeft.func") {
			t.Error(err)
		}
	}
}

// TestMutex: code may call Logf and Fatalf while it holds a mutex that others want.
func TestMutex(t *testing.T) {
	var mu sync.Mutex
	sum := 0
	defer func() {
		if v := recover(); v != "1 at 1s" {
			t.Errorf("recovered %v", v)
		}
	}()
	run(t, func(p *sim.Process) {
		time.Sleep(time.Second)
		mu.Lock()
		defer mu.Unlock()
		sum++
		p.Logf("%d", sum)
		if sum == 1 {
			p.Fatalf("%d at %v", sum, p.TrueTime())
		}
	})
	t.Error("nothing failed")
}

// TestMachines: code waits while its machine is paused, and never goes on if the machine has
// crashed. Its timers follow the machine's clock.
// The calls of Acquire that wait for one key share the clock of their lock, and an outage wakes them all at once.
// So does a batch that has the replies to all of them.
func TestWaitersThatWakeTogetherKeepTheirOrder(t *testing.T) {
	if simtest.OnMachines() {
		t.Skip("the seed decides the order")
	}
	for name, wait := range map[string]func(context.Context, *sim.Process){
		"sleep": func(ctx context.Context, p *sim.Process) { clock.Sleep(ctx, p.Clock(), time.Minute) },
		"call": func(ctx context.Context, p *sim.Process) {
			sim.Call(ctx, p, "A", "Get", func(time.Time) (int, error) { return 0, nil })
		},
		"broadcast": func(_ context.Context, p *sim.Process) {
			req := redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: "o", TTL: time.Second}
			for range p.Transport().Broadcast(p.Context(), req, time.Second) {
				break
			}
		},
	} {
		var order []int
		_, err := run(t, func(p *sim.Process) {
			if p.Client() != "c1" {
				return
			}
			ctx, wakeAll := context.WithCancel(p.Context())
			for i := range 8 {
				p.Go(func(*sim.Process) {
					wait(ctx, p)
					order = append(order, i)
					p.Logf("awake")
				})
			}
			p.Sleep(time.Nanosecond)
			wakeAll()
			p.Sleep(time.Second)
		})
		if err != nil || len(order) != 8 || !slices.IsSorted(order) {
			t.Errorf("%s: they wake in the order %v, with the error %v", name, order, err)
		}
	}
}

func TestMachines(t *testing.T) {
	second := clock.Duration(time.Second)
	h, err := run(t, func(p *sim.Process) {
		time.Sleep(1500 * time.Millisecond) // package time goes on
		p.Logf("awake")
		p.Clock().Sleep(2 * time.Second)
		p.Logf("slept")
	}, scenario.Fault{Kind: "pause", On: "c1", At: second, For: 4 * second}, scenario.Fault{Kind: "crash", On: "c2", At: 2 * second})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range h.All {
		if e.Kind == history.Noted {
			got = append(got, h.Scenario.Clients[e.Client].Name+" "+h.Text(e.Note)+" "+time.Duration(e.At).String())
		}
	}
	if want := "c2 awake 1.5s, c1 awake 5s, c1 slept 9s"; strings.Join(got, ", ") != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestTime uses a ticker, a deadline and a timer, on both clocks.
func TestTime(t *testing.T) {
	_, err := run(t, func(p *sim.Process) {
		start := p.TrueTime()
		ticker := p.Clock().NewTicker(time.Second)
		defer ticker.Stop()
		for range 3 {
			<-ticker.Chan()
		}
		ctx, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		if err := clock.Sleep(ctx, p.Clock(), time.Minute); err != context.DeadlineExceeded {
			t.Error(err)
		}
		timer := p.Clock().NewTimer(time.Hour)
		timer.Reset(time.Second)
		want := map[string]time.Duration{"c1": 9 * time.Second, "c2": 5 * time.Second}[p.Client()]
		if simtest.OnMachines() && p.Client() == "c1" {
			want += time.Second // the deadline of the context drifts too
		}
		if <-timer.Chan(); p.TrueTime()-start != want || timer.Stop() {
			t.Errorf("on %s it took %v, want %v", p.Client(), p.TrueTime()-start, want)
		}
		if err := p.Sleep(time.Hour); err != world.ErrEnded {
			t.Error(err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
