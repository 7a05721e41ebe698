package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/clock"
	"driftlock/internal/fullsim/overlay"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// measureSimulator counts how many runs per second the simulator makes on one core, and how
// many the usual way to simulate a lock. Each run has the workload of reference.
func measureSimulator() error {
	if simtest.OnMachines() {
		return inTest(reportMachines)
	}
	return inTest(compareSimulators)
}

func compareSimulators(t *testing.T) error {
	build, err := overlay.Prepare("", os.Stderr)
	if err != nil {
		return err
	}
	onMachines := func() (float64, error) {
		cmd := build.Command("run", "driftlock/sim/bench", "sim")
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return 0, fmt.Errorf("%v (run bench in its folder): %w\n%s", cmd, err, out)
		}
		return strconv.ParseFloat(string(out), 64)
	}
	rows := []struct {
		name  string
		speed func() (float64, error)
	}{
		{"the simulator, with all checks", speedOf(simulator())},
		{"the same with goroutines, in a synctest bubble", speedOf(simulator(simtest.InBubble(t)))},
		{"the same in full simulation", onMachines},
		{"redsync, go-redis and miniredis in a bubble, without checks", speedOf(func(uint64) error { return usual(t) })},
	}
	speeds, err := medians(len(rows), *rounds, func(i int) ([]float64, error) {
		speed, err := rows[i].speed()
		return []float64{speed}, err
	})
	if err != nil {
		return err
	}
	baseline := speeds[len(rows)-1][0]
	table := [][]string{{"on one core", "runs per second", "times the last row"}}
	for i, row := range rows {
		speed := speeds[i][0]
		table = append(table, append([]string{row.name}, cells([]float64{speed, speed / baseline})...))
	}
	printTable(table)
	return nil
}

// reportMachines measures one row for compareSimulators, which has built this program again with machines.
func reportMachines(t *testing.T) error {
	speed, err := speedOf(simulator(simtest.InBubble(t)))()
	fmt.Print(speed)
	return err
}

// speedOf returns a function that measures runs per second.
func speedOf(run func(seed uint64) error) func() (float64, error) {
	return func() (float64, error) {
		runtime.GC()
		seed, began := uint64(0), time.Now()
		for ; time.Since(began) < time.Second; seed++ {
			if err := run(seed); err != nil {
				return 0, err
			}
		}
		return float64(seed) / time.Since(began).Seconds(), nil
	}
}

// reference is the workload: five nodes, and three clients that take the lock on one key three
// times each. The TTL is 1 s, a message takes 500 µs on average, and clocks are up to 5,000 ppm
// fast or slow.
func reference(seed uint64) sim.Scenario {
	const ms = clock.Duration(time.Millisecond)
	sc := plain(3, 5)
	sc.Seed, sc.Until, sc.Lock.TTL, sc.Lock.Retry = seed, 30_000*ms, 1000*ms, scenario.Retry{Min: ms, Max: 20 * ms}
	for i, ppm := range []clock.Drift{-5000, -2500, 0, 2500, 5000} {
		sc.Nodes[i].Clock.Rate = (ppm * clock.PPM).Rate()
	}
	for i, ppm := range []clock.Drift{-5000, 0, 5000} {
		c := &sc.Clients[i]
		c.Clock.Rate = (ppm * clock.PPM).Rate()
		c.Steps = []scenario.Step{{Do: "acquire", Key: "k"}, {Do: "hold", Key: "k", For: 5 * ms}, {Do: "release", Key: "k"}}
	}
	return sc
}

func simulator(opts ...sim.Option) func(seed uint64) error {
	r := sim.NewRunner(opts...)
	return func(seed uint64) error {
		_, err := r.Run(reference(seed))
		if err == nil && len(r.Check().Leases) == 0 {
			err = errors.New("nobody got the lock")
		}
		return err
	}
}

// usual runs three clients of redsync in a bubble. The network is a sleep before and after each
// command. Clocks do not drift, and nothing checks the result.
func usual(t *testing.T) (err error) {
	synctest.Test(t, func(*testing.T) {
		var pools []redsyncredis.Pool
		for range 5 {
			server := miniredis.NewMiniRedis()
			defer server.Close()
			server.ClockTTL(true)
			c := redis.NewClient(&redis.Options{DisableIdentity: true, MaxRetries: -1,
				MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}, // it waits with a mutex, and then time stands still
				Dialer:                   func(context.Context, string, string) (net.Conn, error) { return server.Dial() }})
			defer c.Close()
			c.AddHook(slow{})
			pools = append(pools, goredis.NewPool(c))
		}
		var clients sync.WaitGroup
		for range 3 {
			clients.Go(func() {
				m := redsync.New(pools...).NewMutex("k", redsync.WithExpiry(time.Second), redsync.WithTries(1000), redsync.WithFailFast(true),
					redsync.WithRetryDelayFunc(func(int) time.Duration { return time.Millisecond + rand.N(19*time.Millisecond) }))
				for range 3 {
					if e := m.Lock(); e != nil {
						err = e
						return
					}
					time.Sleep(5 * time.Millisecond)
					m.Unlock()
				}
			})
		}
		clients.Wait()
		time.Sleep(time.Second) // redsync's last requests end
	})
	return err
}

// slow delays each command and its answer.
type slow struct{}

func delay() { time.Sleep(200*time.Microsecond + time.Duration(rand.ExpFloat64()*300e3)) }

func (slow) DialHook(next redis.DialHook) redis.DialHook { return next }
func (slow) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}
func (slow) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		delay()
		defer delay()
		return next(ctx, cmd)
	}
}

// inTest runs a measurement on one core, and ends the program. A synctest bubble needs a test.
func inTest(measure func(*testing.T) error) error {
	test := testing.InternalTest{Name: "bench", F: func(t *testing.T) {
		runtime.GOMAXPROCS(1)
		if err := measure(t); err != nil {
			t.Fatal(err)
		}
		os.Exit(0)
	}}
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{test}, nil, nil)
	return nil
}

// plain is scenario.Plain with fixed timeouts, and without the wait after a restart. So a change of the lock's defaults does
// not change what is measured.
func plain(clients, servers int) sim.Scenario {
	sc := scenario.Plain(clients, servers)
	sc.Lock.DefaultTimeouts, sc.Lock.NodeTimeout, sc.Lock.GiveUp = false, 50*millisecond, 500*millisecond
	for i := range sc.Nodes {
		sc.Nodes[i].TellsStart = false
	}
	return sc
}
