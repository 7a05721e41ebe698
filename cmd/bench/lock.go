package main

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"driftlock/internal/testkit/testservers"

	"github.com/redis/go-redis/v9"
)

// measureLocks measures locks that no other client wants, on five servers.
func measureLocks() error {
	farm, err := start(5)
	if err != nil {
		return err
	}
	defer farm.stop()
	locks, clients := contenders(), connect(farm.addresses(), 0)
	open := make([]acquirer, len(locks))
	for i, l := range locks {
		open[i] = l.open(clients)
		perSecond(open[i], 64) // opens connections
	}
	single, err := medians(len(locks), 50**rounds, func(i int) ([]float64, error) { return one(open[i]) })
	if err != nil {
		return err
	}
	several, err := medians(len(locks), *rounds, func(i int) ([]float64, error) {
		empty(clients)
		n8, n64 := perSecond(open[i], 8), perSecond(open[i], 64)
		time.Sleep(spell / 3) // requests may still be on their way
		return []float64{n8, n64, 100 * float64(empty(clients)) / (n8 + n64) / spell.Seconds()}, nil
	})
	if err != nil {
		return err
	}
	hasty := connect(farm.addresses(), 100*time.Millisecond)
	hung, err := medians(len(locks), 1, func(i int) ([]float64, error) { return hang(locks[i].open(hasty), farm[4], hasty) })
	if err != nil {
		return err
	}
	free := [][]string{{"acquire and release", "p50 µs", "allocations", "locks/s: 8 goroutines", "64 goroutines", "keys left behind per 100 locks"}}
	stopped := [][]string{{"one of the five servers hangs", "acquire, p50 µs", "before that", "goroutines stuck", "keys left behind per 100 locks"}}
	for i, l := range locks {
		free = append(free, append([]string{l.name}, cells(append(single[i], several[i]...))...))
		stopped = append(stopped, append([]string{l.name}, cells(hung[i])...))
	}
	printTable(free)
	printTable(stopped)
	return nil
}

// spell is how long perSecond measures.
const spell = 150 * time.Millisecond

var keys atomic.Int64

func newKey() string { return fmt.Sprint("lock", keys.Add(1)) }

func micros(d time.Duration) float64 { return float64(d) / 1e3 }

// one returns how long one goroutine takes to acquire and release, and its allocations.
func one(acquire acquirer) ([]float64, error) {
	var took [40]float64
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range took {
		began := time.Now()
		release, err := acquire(context.Background(), newKey())
		if err != nil {
			return nil, err
		}
		release()
		took[i] = micros(time.Since(began))
	}
	time.Sleep(2 * time.Millisecond) // requests may still be on their way
	runtime.ReadMemStats(&after)
	return []float64{quantile(took[:], 0.5), float64(after.Mallocs-before.Mallocs) / float64(len(took))}, nil
}

// perSecond returns how many locks n goroutines acquire and release in a second.
func perSecond(acquire acquirer, n int) float64 {
	var locks atomic.Int64
	var all sync.WaitGroup
	for end := time.Now().Add(spell); n > 0; n-- {
		all.Go(func() {
			for time.Now().Before(end) {
				if release, err := acquire(context.Background(), newKey()); err == nil {
					release()
					locks.Add(1)
				}
			}
		})
	}
	all.Wait()
	return float64(locks.Load()) / spell.Seconds()
}

// hang measures acquire before a server hangs and while it does.
func hang(acquire acquirer, server *testservers.Server, clients []*redis.Client) ([]float64, error) {
	measure := func(d time.Duration) (took []float64) {
		for end := time.Now().Add(d); time.Now().Before(end); {
			began := time.Now()
			release, err := acquire(context.Background(), newKey())
			took = append(took, micros(time.Since(began)))
			if err == nil {
				release()
			}
		}
		return took
	}
	measure(spell) // opens connections
	before := measure(spell)
	empty(clients)
	goroutines := runtime.NumGoroutine()
	if err := server.Signal(syscall.SIGSTOP); err != nil {
		return nil, err
	}
	during := measure(5 * spell)
	stuck := runtime.NumGoroutine() - goroutines
	if err := server.Signal(syscall.SIGCONT); err != nil {
		return nil, err
	}
	time.Sleep(500 * time.Millisecond) // the locks may still delete keys
	left := 100 * float64(empty(clients)) / float64(len(during))
	return []float64{quantile(during, 0.5), quantile(before, 0.5), float64(stuck), left}, nil
}
