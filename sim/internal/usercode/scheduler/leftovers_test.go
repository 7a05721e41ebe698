package scheduler

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	"weak"

	"driftlock/internal/testkit/machines"
)

func TestDiscard(t *testing.T) {
	machines.Need(t)
	var (
		signal  = make(chan struct{})
		cond    = sync.NewCond(new(sync.Mutex))
		group   sync.WaitGroup
		outside sync.WaitGroup
	)
	group.Add(1)
	outside.Go(func() { <-signal })
	outside.Go(group.Wait)
	defer outside.Wait()
	defer close(signal) // these must wake the goroutines outside, and no other
	defer group.Done()
	defer cond.Broadcast()
	waits := map[string]func(){
		"nothing":   func() { select {} },
		"receive":   func() { <-make(chan int) },
		"send":      func() { make(chan int) <- 1 },
		"signal":    func() { <-signal },
		"Cond":      func() { cond.L.Lock(); cond.Wait() },
		"WaitGroup": group.Wait,
		"mutex":     func() { mu := new(sync.Mutex); mu.Lock(); defer mu.Unlock(); mu.Lock() },
		"select": func() {
			select {
			case <-signal:
			case make(chan int) <- 1:
			}
		},
		"Sleep":    func() { stop(); time.Sleep(time.Second) },
		"runnable": func() { stop(); runtime.Gosched() },
		"woken": func() {
			c := make(chan int)
			go func() { stop(); close(c) }()
			select {
			case <-signal:
			case <-c:
			}
		},
		"not begun": func() { stop(); go t.Error("it ran"); select {} },
	}
	// If discarding is broken, some waits hang and others crash. A fixed order gives TestEachEditIsNeeded one result.
	for _, name := range slices.Sorted(maps.Keys(waits)) {
		var held weak.Pointer[[64]byte]
		c := computer{percent: 100, discards: true}
		equal(t, name, c.run(t, func() {
			memory := new([64]byte)
			held = weak.Make(memory)
			defer func() { t.Error(name, "ran a deferred call", memory) }()
			waits[name]()
			t.Error(name, "went on")
		}), nil)
		runtime.GC()
		equal(t, name+": memory", held.Value(), nil)
	}
}

// stop crashes the caller's machine.
func stop() {
	Current().scheduler.Acquire()
	Current().NextRun = func(int64) int64 { return Never }
}

func TestLeftoverChannel(t *testing.T) {
	var left chan int
	var group sync.WaitGroup
	simulate(t, 1, func() { left = make(chan int, 1); group.Add(1) })
	wantError(t, ErrLimit, "made in another run (send on synctest channel", func() { left <- 1 })
	wantError(t, ErrLimit, "made in another run (close of", func() { close(left) })
	wantError(t, ErrLimit, "made in another run (sync: WaitGroup", func() { group.Add(1) })
	wantError(t, ErrLimit, "made in another run (select on", func() {
		select {
		case <-left:
		case <-time.After(time.Second):
		}
	})
}

func TestContextOfTheTestNamesTheFix(t *testing.T) {
	outer, cancel := context.WithCancel(context.Background())
	defer cancel()
	simulate(t, 1, func() {
		outer.Done() // a context makes its channel on first use, so this run owns it
		cancel()     // from outside of the run, that would end the test binary
	})
	wantError(t, ErrLimit, "use p.Context() in place of that context", func() { <-outer.Done() })
}
