package scheduler

import (
	"fmt"
	"iter"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
)

func TestOneGoroutineAtATime(t *testing.T) {
	simulate(t, 1, func() {
		var wg sync.WaitGroup
		start := make(chan struct{})
		for range 100 {
			wg.Go(func() { <-start })
		}
		time.Sleep(time.Second)
		close(start)
		wg.Wait()
		s := Current().scheduler
		s.Acquire()
		equal(t, "goroutines that the scheduler resumed", s.steps, 102)
		equal(t, "goroutines left", countGoroutines(s), 1)
	})
}

func countGoroutines(s *Scheduler) (n int) {
	s.kernel.Goroutines(func(int, uint64, uintptr, bool) { n++ })
	return n
}

func TestCoroutines(t *testing.T) {
	simulate(t, 1, func() {
		next, stop := iter.Pull(func(yield func(time.Duration) bool) {
			time.Sleep(time.Second)
			runtime.GC()
			yield(trueNow())
		})
		defer stop()
		at, _ := next()
		equal(t, "true time", at, 2*time.Second)
	})
}

func TestStartingStackSize(t *testing.T) {
	simulate(t, 1, func() {}) // it skips the test in an ordinary build
	startingSize := func() uint64 {
		runtime.GC() // each collection sets the size
		sample := []metrics.Sample{{Name: "/gc/stack/starting-size:bytes"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	equal(t, "the size with few goroutines", startingSize(), 16<<10)

	var crowd sync.WaitGroup
	t.Cleanup(crowd.Wait)
	for range 3000 {
		crowd.Go(func() { <-t.Context().Done() })
	}
	equal(t, "it is smaller with thousands", startingSize() < 16<<10, true)
}

func TestGosched(t *testing.T) {
	simulate(t, 1, func() {
		var started, fired atomic.Bool
		go started.Store(true)
		for i := 0; i < 100 && !started.Load(); i++ {
			runtime.Gosched()
		}
		equal(t, "the other goroutine ran", started.Load(), true)
		equal(t, "a short spin takes", trueNow(), 0)
		time.AfterFunc(time.Second, func() { fired.Store(true) })
		for i := 0; i < 100_000 && !fired.Load(); i++ {
			runtime.Gosched()
		}
		equal(t, "a long spin takes", trueNow().Truncate(time.Millisecond), 2*time.Second)
	})
}

func TestSpinOnMemory(t *testing.T) {
	simulate(t, 1, func() {
		s := Current().scheduler
		s.Acquire()
		s.kernel.LimitSteps(1)
		var ran atomic.Bool
		go ran.Store(true)
		for i := uint64(0); i < 1<<33 && !ran.Load(); i++ {
		}
		equal(t, "the other goroutine ran", ran.Load(), true)
		equal(t, "a step has overrun", s.kernel.Overran(), true)
		s.kernel.LimitSteps(0)
	})
}

func TestPolling(t *testing.T) {
	var never, other chan int
	var mu sync.RWMutex
	ctx := t.Context()
	for _, poll := range []func(){
		func() {
			select {
			case <-never:
			default:
			}
		},
		func() {
			select {
			case never <- 1:
			default:
			}
		},
		func() {
			select {
			case <-never:
			case <-other:
			default:
			}
		},
		func() { _ = time.Now() },
		func() { time.Sleep(0) },
		func() { _ = ctx.Err() },
		func() {
			mu.RLock()
			defer mu.RUnlock()
		},
	} {
		simulate(t, 1, func() {
			var ran atomic.Bool
			go ran.Store(true)
			for i := 0; i < maxPolls/10 && !ran.Load(); i++ {
				poll()
			}
			equal(t, "the other goroutine ran", ran.Load(), true)
		})
	}
}

func TestEndlessLoops(t *testing.T) {
	testkit.Slow(t)
	wantError(t, ErrSpin, "TestEndlessLoops", func() {
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		}
	})
	wantError(t, ErrStandstill, "TestEndlessLoops", func() {
		for _ = time.Now(); ; {
			time.Sleep(0)
		}
	})
	wantError(t, ErrStandstill, "TestEndlessLoops", func() {
		ball := make(chan int)
		go func() {
			for range ball {
			}
		}()
		for {
			ball <- 1
		}
	})
}

func TestSpinOnTheClockEnds(t *testing.T) {
	var mu sync.Mutex
	simulate(t, 1, func() {
		mu.Lock()
		defer mu.Unlock()
		for _, d := range []time.Duration{time.Millisecond, 4 * time.Second, 4 * time.Second} {
			start := time.Now()
			for time.Since(start) < d {
			}
			equal(t, "it has ended in time", time.Since(start) <= d+min(d/8, time.Millisecond), true)
			time.Sleep(time.Second)
		}
	})
}

var globalGroup sync.WaitGroup

func TestGlobalSignals(t *testing.T) {
	semaphore, neverStop := make(chan struct{}, 1), make(chan struct{})
	simulate(t, 1, func() {
		for range 2 {
			globalGroup.Go(func() {
				semaphore <- struct{}{}
				select {
				case <-neverStop:
				case <-time.After(time.Second):
				}
				<-semaphore
			})
		}
		globalGroup.Wait()
		equal(t, "true time", trueNow(), 4*time.Second)
	})
}

func TestWokenFromOutside(t *testing.T) {
	machines.Need(t)
	signal, worker := make(chan struct{}), make(chan int)
	go func() {
		<-worker
		close(signal)
		<-worker
	}()
	wantError(t, ErrLimit, "outside the run", func() {
		go func() { <-signal }()
		time.Sleep(time.Second)
		worker <- 1
		worker <- 2
	})
}

func TestPanic(t *testing.T) {
	c := computer{percent: 100}
	err := c.run(t, func() {
		go func() { panic("goroutine") }()
		time.AfterFunc(time.Second, func() { panic("timer") })
		defer func() { _ = recover() }()
		panic("recovered")
	})
	equal(t, "error", err, nil)
	equal(t, "panics", fmt.Sprint(c.panics), "[goroutine timer]")
}

func TestProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	simulate(t, 1, func() {
		equal(t, "GOMAXPROCS", runtime.GOMAXPROCS(0), 4)
		equal(t, "NumCPU", runtime.NumCPU(), 4)
	})
	equal(t, "GOMAXPROCS outside", runtime.GOMAXPROCS(0), 3)
}
