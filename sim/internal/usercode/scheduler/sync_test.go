package scheduler

import (
	"sync"
	"testing"
	"time"
)

func TestMutexes(t *testing.T) {
	var mu sync.Mutex
	var rw sync.RWMutex
	for _, c := range []struct {
		name         string
		lock, unlock func()
		second       sync.Locker
		waits        time.Duration
	}{
		{"Mutex", mu.Lock, mu.Unlock, &mu, 2 * time.Second},
		{"Mutex.TryLock", func() { mu.TryLock() }, mu.Unlock, &mu, 2 * time.Second},
		{"writer, reader", rw.Lock, rw.Unlock, rw.RLocker(), 2 * time.Second},
		{"reader, writer", rw.RLock, rw.RUnlock, &rw, 2 * time.Second},
		{"two readers", rw.RLock, rw.RUnlock, rw.RLocker(), 0},
		{"TryLock", func() { rw.TryLock() }, rw.Unlock, rw.RLocker(), 2 * time.Second},
		{"TryRLock", func() { rw.TryRLock() }, rw.RUnlock, &rw, 2 * time.Second},
	} {
		simulate(t, 1, func() {
			c.lock()
			time.AfterFunc(time.Second, c.unlock)
			c.second.Lock()
			defer c.second.Unlock()
			equal(t, c.name, trueNow(), c.waits)
		})
	}
}

func TestMutexHeldOutside(t *testing.T) {
	var mu sync.Mutex
	mu.Lock()
	time.AfterFunc(20*time.Millisecond, mu.Unlock)
	simulate(t, 1, func() {
		go time.Sleep(time.Second)
		mu.Lock()
		defer mu.Unlock()
		equal(t, "true time", trueNow(), 0)
	})
}

func TestPool(t *testing.T) {
	outside, inside := new(int), new(int)
	var pool sync.Pool
	pool.Put(outside)
	for range 2 {
		simulate(t, 1, func() {
			equal(t, "from before the run", pool.Get(), nil)
			pool.Put(inside)
			equal[any](t, "from this machine", pool.Get(), inside)
			pool.Put(inside)
		})
	}
}
