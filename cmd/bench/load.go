package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"driftlock/redlock"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// A load is one row of the table. It runs in a process of its own, on one server with a default client.
type load struct {
	Pattern pattern
	Calls   int
	Library string
	Addr    string
	Hold    time.Duration
}

type pattern string

const (
	held     pattern = "held"               // 64 goroutines take the locks, which are then renewed
	burst    pattern = "held, all at once"  // the same, with a goroutine for each
	manyKeys pattern = "waiting, many keys" // another client has each key for 5 s
	oneKey   pattern = "waiting, one key"
	idle     pattern = "idle" // held with a TTL of an hour; only the time after the grants is measured
)

const loadTTL = 10 * time.Second

// measureLoad measures many locks and many waiters in one process.
func measureLoad() error {
	farm, err := start(1)
	if err != nil {
		return err
	}
	defer farm.stop()
	admin := connect(farm.addresses(), 0)
	rows := [][]string{{"load", "calls", "library", "granted", "lost", "seconds", "processor seconds", "peak MB"}}
	for _, l := range []load{
		{Pattern: held, Calls: 10_000}, {Pattern: held, Calls: 100_000}, {Pattern: burst, Calls: 100_000},
		{Pattern: manyKeys, Calls: 10_000}, {Pattern: manyKeys, Calls: 100_000},
		{Pattern: oneKey, Calls: 10_000}, {Pattern: idle, Calls: 10_000},
	} {
		for _, library := range []string{"driftlock", "redsync"} {
			if !strings.HasPrefix(library, *only) || !strings.HasPrefix(string(l.Pattern), *loads) {
				continue
			}
			empty(admin)
			l.Library, l.Addr, l.Hold = library, farm[0].Addr, *holdFor
			out, err := again("loader", l).Output()
			if err != nil {
				return err
			}
			var figures []float64
			if err := json.Unmarshal(out, &figures); err != nil {
				return err
			}
			row := []string{string(l.Pattern), fmt.Sprint(l.Calls), library}
			progress(strings.Join(row, " "), figures)
			rows = append(rows, append(row, cells(figures)...))
		}
	}
	printTable(rows)
	return nil
}

// A keeper waits for a lock and renews it. Release reports whether it was held all the time.
type keeper func(ctx context.Context, key string, ttl time.Duration) (release func() (kept bool), err error)

func keepWithDriftlock(client *redis.Client) keeper {
	lock := redlock.NewLock(client)
	return func(ctx context.Context, key string, ttl time.Duration) (func() bool, error) {
		token, err := lock.Acquire(ctx, key, ttl)
		if err != nil {
			return nil, err
		}
		_, stop := redlock.Watch(context.Background(), lock, key, token, ttl)
		return func() bool {
			stop()
			return !errors.Is(lock.Release(context.Background(), key, token), redlock.ErrLockLost)
		}, nil
	}
}

// keepWithRedsync renews as Watch does, since redsync leaves that to its user: after a third of the TTL,
// and then again and again until the deadline.
func keepWithRedsync(client *redis.Client) keeper {
	rs := redsync.New(goredis.NewPool(client))
	return func(ctx context.Context, key string, ttl time.Duration) (func() bool, error) {
		mutex := rs.NewMutex(key, redsync.WithExpiry(ttl), redsync.WithTries(1e6))
		if err := mutex.LockContext(ctx); err != nil {
			return nil, err
		}
		stop, kept := make(chan struct{}), make(chan bool, 1)
		go func() {
			defer close(kept)
			for wait := ttl / 3; time.Now().Before(mutex.Until()); {
				select {
				case <-stop:
					valid := time.Now().Before(mutex.Until())
					mutex.Unlock()
					kept <- valid
					return
				case <-time.After(wait):
				}
				wait = ttl / 3
				if ok, _ := mutex.Extend(); !ok {
					wait = 125 * time.Millisecond
				}
			}
		}()
		return func() bool {
			close(stop)
			return <-kept
		}, nil
	}
}

// A loader runs one load.
type loader struct {
	load
	client        *redis.Client
	keep          keeper
	granted, lost atomic.Int64
}

// runLoad prints the figures of one row as JSON.
func runLoad() error {
	var l loader
	if err := argument(&l.load); err != nil {
		return err
	}
	l.client = redis.NewClient(&redis.Options{Addr: l.Addr})
	l.keep = keepWithDriftlock(l.client)
	if l.Library == "redsync" {
		l.keep = keepWithRedsync(l.client)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var costs []float64
	var err error
	switch l.Pattern {
	case held:
		costs = cost(func() { l.hold(ctx, 64, loadTTL, func() { time.Sleep(l.Hold) }) })
	case burst:
		costs = cost(func() { l.hold(ctx, l.Calls, loadTTL, func() { time.Sleep(l.Hold) }) })
	case idle:
		l.hold(ctx, 64, time.Hour, func() {
			runtime.GC()
			costs = cost(func() { time.Sleep(10 * time.Second) })
		})
	case manyKeys:
		costs = cost(func() { err = l.wait(ctx, l.Calls) })
	case oneKey:
		costs = cost(func() { err = l.wait(ctx, 1) })
	}
	if err != nil {
		return err
	}
	counts := []float64{float64(l.granted.Load()), float64(l.lost.Load())}
	return json.NewEncoder(os.Stdout).Encode(append(counts, costs...))
}

// take waits for a lock, and counts what becomes of it.
func (l *loader) take(ctx context.Context, key int, ttl time.Duration) (release func()) {
	kept, err := l.keep(ctx, fmt.Sprint(key), ttl)
	if err != nil {
		return func() {}
	}
	l.granted.Add(1)
	return func() {
		if !kept() {
			l.lost.Add(1)
		}
	}
}

func (l *loader) hold(ctx context.Context, goroutines int, ttl time.Duration, meanwhile func()) {
	releases := make([]func(), l.Calls)
	l.each(goroutines, func(i int) { releases[i] = l.take(ctx, i, ttl) })
	meanwhile()
	l.each(goroutines, func(i int) { releases[i]() })
}

func (l *loader) wait(ctx context.Context, keys int) error {
	const occupy = "for i = 0, ARGV[1] - 1 do redis.call('set', i, 'another', 'px', 5000) end return 1"
	if err := l.client.Eval(ctx, occupy, nil, keys).Err(); err != nil {
		return err
	}
	l.each(l.Calls, func(i int) { l.take(ctx, i%keys, loadTTL)() })
	return nil
}

// each spreads the calls over goroutines.
func (l *loader) each(goroutines int, call func(i int)) {
	var all sync.WaitGroup
	for first := range goroutines {
		all.Go(func() {
			for i := first; i < l.Calls; i += goroutines {
				call(i)
			}
		})
	}
	all.Wait()
}

// cost returns the seconds and processor seconds that f takes, and the peak memory of the process in MB.
func cost(f func()) []float64 {
	var before, after syscall.Rusage
	began := time.Now()
	syscall.Getrusage(syscall.RUSAGE_SELF, &before)
	f()
	syscall.Getrusage(syscall.RUSAGE_SELF, &after)
	used := time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
	megabytes := float64(after.Maxrss) / 1024
	if runtime.GOOS == "darwin" { // it counts bytes
		megabytes /= 1024
	}
	return []float64{time.Since(began).Seconds(), used.Seconds(), megabytes}
}
