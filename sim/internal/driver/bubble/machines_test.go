package bubble_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

const second = clock.Duration(time.Second)

// on runs code on one of the clients of run.
func on(t *testing.T, client string, code sim.Workload, faults ...scenario.Fault) *history.History {
	t.Helper()
	machines.Need(t)
	h, err := run(t, func(p *sim.Process) {
		if p.Client() == client {
			code(p)
		}
	}, faults...)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestFaultsReachPackageTime(t *testing.T) {
	for want, fault := range map[string]scenario.Fault{
		"true 2s, wall -3s, monotonic 2s, boot 2s": {Kind: "step", By: -5 * second},
		"true 7s, wall 7s, monotonic 2s, boot 7s":  {Kind: "suspend", For: 5 * second},
		"true 6s, wall 6s, monotonic 6s, boot 6s":  {Kind: "pause", For: 5 * second},
		"true 2s, wall 1s, monotonic 2s, boot 2s":  {Kind: "freeze", For: 5 * second},
		"true 3s, wall 2s, monotonic 2s, boot 2s":  {Kind: "rate", For: 5 * second, Rate: clock.Ratio(1, 2)},
	} {
		fault.On, fault.At = "c2", second
		on(t, "c2", func(p *sim.Process) {
			start, boot := time.Now(), clock.Boottime().Now()
			time.Sleep(2 * time.Second)
			got := fmt.Sprintf("true %v, wall %v, monotonic %v, boot %v",
				p.TrueTime(), time.Since(start.Round(0)), time.Since(start), clock.Boottime().Since(boot))
			if got != want {
				t.Errorf("%s: %s, want %s", fault.Kind, got, want)
			}
		}, fault)
	}
}

func TestBoottimeCountsASuspend(t *testing.T) {
	on(t, "c2", func(p *sim.Process) {
		ctx, cancel := clock.WithTimeout(p.Context(), clock.Boottime(), 3*time.Second)
		defer cancel()
		<-ctx.Done()
		if at := p.TrueTime().Round(time.Microsecond); at != 6*time.Second {
			t.Errorf("the timer fired at %v, not when the machine woke", at)
		}
	}, scenario.Fault{Kind: "suspend", On: "c2", At: second, For: 5 * second})
}

func TestDeadlineFromTheProcessClock(t *testing.T) {
	on(t, "c2", func(p *sim.Process) {
		if left := time.Until(p.Clock().Now().Add(time.Second)); left != time.Second {
			t.Errorf("%v are left", left)
		}
	}, scenario.Fault{Kind: "step", On: "c2", By: -60 * second})
}

func TestCrashedMachineRunsNothing(t *testing.T) {
	var ticks, seen atomic.Int64
	on(t, "c2", func(p *sim.Process) {
		p.Cleanup(func() { seen.Store(ticks.Load()) })
		go func() { <-make(chan int) }() // no leak: the crash ends it
		context.AfterFunc(p.Context(), func() {
			for { // never reached before the crash
				time.Sleep(0)
			}
		})
		for p.Context().Err() == nil {
			time.Sleep(time.Second)
			ticks.Add(1)
		}
		panic("only while it unwinds")
	}, scenario.Fault{Kind: "crash", On: "c2", At: 3 * second})
	if seen.Load() != 2 {
		t.Errorf("%d ticks, want 2", seen.Load())
	}
}

func TestCleanupWaitsForShutdown(t *testing.T) {
	on(t, "c2", func(p *sim.Process) {
		var down atomic.Bool
		p.Cleanup(func() {
			if !down.Load() {
				t.Error("the process is still shutting down")
			}
		})
		p.Go(func(*sim.Process) { time.Sleep(24 * time.Hour) }) // it ends, however late
		go func() {
			for range time.Tick(time.Minute) { // a library's janitor, which nothing stops
			}
		}()
		<-p.Context().Done()
		time.Sleep(10 * time.Second)
		down.Store(true)
	})
}

func TestHoldsTakesTheMachinesTime(t *testing.T) {
	h := on(t, "c1", func(p *sim.Process) {
		time.Sleep(time.Second)
		p.Holds("monotonic", time.Now().Add(2*time.Second))
		p.Holds("wall", time.Now().Add(2*time.Second).Round(0))
		time.Sleep(3 * time.Second)
	}, scenario.Fault{Kind: "step", On: "c1", At: 3 * second, By: second})
	var ends []time.Duration
	for _, lease := range invariants.Check(h).Leases {
		ends = append(ends, time.Duration(lease.Deadline))
	}
	if fmt.Sprint(ends) != "[6s 4s]" {
		t.Errorf("the leases end at %v", ends)
	}
}

func TestDialByAddress(t *testing.T) {
	machines.Need(t)
	real, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer real.Close()
	on(t, "c1", func(p *sim.Process) {
		// This comes first, so that no other address is tried if dialling is real.
		_, err := net.Dial("tcp", real.Addr().String())
		if err == nil || !strings.HasSuffix(err.Error(), "connection refused") {
			t.Errorf("a real listener: %v", err)
			return
		}
		if _, err := net.Dial("tcp", "A:1"); err == nil || !strings.Contains(err.Error(), "B:6379 (192.0.2.2:6379)") {
			t.Errorf("an unknown address: %v", err)
		}
		var counts []int64
		for _, address := range []string{"A:6379", "a:6379", "192.0.2.1:6379", "B:6379"} {
			client := redis.NewClient(&redis.Options{Addr: address})
			counts = append(counts, client.Incr(p.Context(), "n").Val())
			client.Close()
		}
		if fmt.Sprint(counts) != "[1 2 3 1]" {
			t.Errorf("the servers counted %v", counts)
		}

		conn, err := net.Dial("tcp", "A:6379")
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		start := p.TrueTime()
		conn.SetDeadline(time.Now().Add(time.Second))
		_, err = conn.Read(make([]byte, 1))
		if took := (p.TrueTime() - start).Round(time.Microsecond); !os.IsTimeout(err) || took != 2*time.Second {
			t.Errorf("Read returned %v after %v", err, took)
		}
	})
}

func TestLimitsAreNotBugs(t *testing.T) {
	machines.Need(t)
	var global sync.Mutex
	holdsGlobal := func(p *sim.Process) {
		if p.Client() == "c1" {
			time.Sleep(time.Second)
		}
		global.Lock()
		defer global.Unlock()
		time.Sleep(3 * time.Second)
	}
	for _, kind := range []string{"pause", "crash"} {
		fault := scenario.Fault{Kind: kind, On: "c2", At: second}
		if kind == "pause" {
			fault.For = 5 * second
		}
		_, err := run(t, holdsGlobal, fault)
		if !errors.Is(err, scheduler.ErrLimit) || !strings.Contains(err.Error(), "mutex that c2 holds") {
			t.Errorf("%s: %v", kind, err)
		}
	}
	if _, err := run(t, holdsGlobal); err != nil {
		t.Errorf("without a fault: %v", err)
	}
	_, err := run(t, func(p *sim.Process) {
		defer p.Fatalf("a consequence")
		net.ListenPacket("udp", "127.0.0.1:0")
	})
	if !errors.Is(err, scheduler.ErrLimit) || !strings.Contains(err.Error(), "listen") {
		t.Errorf("UDP: %v", err)
	}
}

func TestLoopWithoutEvents(t *testing.T) {
	machines.Need(t)
	_, err := run(t, func(p *sim.Process) {
		for p.Context().Err() == nil {
			time.Sleep(0)
		}
	})
	if !errors.Is(err, world.ErrTooLong) || !strings.Contains(err.Error(), "TestLoopWithoutEvents") {
		t.Error(err)
	}
}

func TestPanicInAnyGoroutine(t *testing.T) {
	machines.Need(t)
	defer func() {
		if v := recover(); v != "in a goroutine" {
			t.Errorf("recovered %v", v)
		}
	}()
	run(t, func(p *sim.Process) {
		go func() { panic("in a goroutine") }()
		p.Sleep(time.Second)
	})
}

func TestParallelRunsRepeat(t *testing.T) {
	machines.Need(t)
	var global sync.Mutex
	racy := func(p *sim.Process) {
		var wg sync.WaitGroup
		for i := range 4 {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(p.Context(), rand.N(3*time.Nanosecond))
				defer cancel()
				global.Lock()
				defer global.Unlock()
				<-ctx.Done()
				p.Logf("%d", i)
			})
		}
		wg.Wait()
	}
	var hashes sync.Map
	for range 4 {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			sc := scenario.Plain(3, 1)
			for sc.Seed = range uint64(200) {
				h, err := runner.Run(sc, simtest.InBubble(t), sim.Do(racy))
				if err != nil {
					t.Fatal(err)
				}
				if first, _ := hashes.LoadOrStore(sc.Seed, h.Hash()); first != h.Hash() {
					t.Fatalf("seed %d does not repeat", sc.Seed)
				}
			}
		})
	}
}
