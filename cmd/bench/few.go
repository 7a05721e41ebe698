package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// measureFewCallers compares driftlock with redsync under the most usual load: a few callers, and servers some way off.
func measureFewCallers() error {
	farm, err := start(*servers)
	if err != nil {
		return err
	}
	defer farm.stop()
	rows := [][]string{{
		"round trip", "goroutines", "redsync: locks/s", "p50 ms",
		"ratios, default: locks/s", "p50", "side lanes: locks/s", "p50",
	}}
	for _, roundTrip := range []time.Duration{time.Millisecond, distantRoundTrip} {
		var clients []*redis.Client
		for _, addr := range farm.addresses() {
			c := redis.NewClient(&redis.Options{Addr: addr, PoolSize: *pool, Dialer: dialAt(roundTrip)})
			defer c.Close()
			clients = append(clients, c)
		}
		locks := []acquirer{useDriftlock()(clients), useDriftlock(redlock.WithSideLanes())(clients), useRedsync()(clients)}
		spell := max(100*time.Millisecond, 20*roundTrip)
		turns := *rounds * int(time.Second/spell) // short turns share the machine's busy moments more evenly
		for _, n := range []int{2, 8, 32} {
			for _, acquire := range locks { // opens connections
				if _, err := pausingCallers(acquire, n, roundTrip, spell); err != nil {
					return err
				}
			}
			figures, err := medians(len(locks), turns, func(i int) ([]float64, error) {
				return pausingCallers(locks[i], n, roundTrip, spell)
			})
			if err != nil {
				return err
			}
			oneLane, sideLanes, theirs := figures[0], figures[1], figures[2]
			ratios := func(ours []float64) []string { return cells([]float64{ours[0] / theirs[0], ours[1] / theirs[1]}) }
			load := []string{roundTrip.String(), fmt.Sprint(n)}
			rows = append(rows, slices.Concat(load, cells(theirs), ratios(oneLane), ratios(sideLanes)))
		}
	}
	printTable(rows)
	return nil
}

// pausingCallers returns the locks a second of n goroutines, and the median milliseconds of an acquire and its release.
// Before each call they pause for up to a round trip, or they would fall into step. Each lock gets the same pauses.
func pausingCallers(acquire acquirer, n int, roundTrip, spell time.Duration) ([]float64, error) {
	var (
		mu     sync.Mutex
		rate   float64
		took   []float64
		failed error
		all    sync.WaitGroup
	)
	for i := range n {
		all.Go(func() {
			pauses := rand.New(rand.NewPCG(uint64(i), 0))
			began := time.Now()
			own, err := lockRepeatedly(acquire, int(spell/(3*roundTrip)), func() {
				time.Sleep(time.Duration(pauses.Int64N(int64(roundTrip))))
			})
			seconds := time.Since(began).Seconds()
			mu.Lock()
			defer mu.Unlock()
			rate, took = rate+float64(len(own))/seconds, append(took, own...)
			if err != nil {
				failed = err
			}
		})
	}
	all.Wait()
	return []float64{rate, quantile(took, 0.5)}, failed
}

// lockRepeatedly returns the milliseconds of each lock, without the pauses.
func lockRepeatedly(acquire acquirer, times int, pause func()) (took []float64, _ error) {
	for range times {
		pause()
		began := time.Now()
		release, err := acquire(context.Background(), newKey())
		if err != nil {
			return nil, err
		}
		acquiring := time.Since(began)
		pause()
		began = time.Now()
		release()
		took = append(took, micros(acquiring+time.Since(began))/1000)
	}
	return took, nil
}
