package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/check/judge"
	"driftlock/sim/internal/check/search"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/space"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// A mistake is a well-known one in a lock on one server.
type mistake string

const (
	noTTL         mistake = "no TTL"
	setThenExpire mistake = "SET, then EXPIRE"
	constantOwner mistake = "a constant owner value"
	bareDelete    mistake = "a bare DEL"
	getThenDelete mistake = "GET, then DEL"
	existsThenSet mistake = "EXISTS, then SET"
	fromReply     mistake = "validity counted from the reply"
)

const (
	orderKey = "lock:order"
	orderTTL = 10 * time.Second
)

// work takes the lock twice, and writes if it is sure that it still has it.
func (m mistake) work(p *sim.Process) {
	c, ctx := simredis.Client(p, "A"), p.Context()
	for done := 0; done < 2 && ctx.Err() == nil; p.Sleep(time.Second) {
		owner, since := fmt.Sprint(p.Name(), p.Rand("owner", 1<<30)), p.Clock().Now()
		if m == constantOwner {
			owner = "1"
		}
		if !m.acquire(ctx, c, owner) {
			continue
		}
		if m == fromReply {
			since = p.Clock().Now()
		}
		if p.Sleep(2 * time.Second); p.Clock().Since(since) < orderTTL/2 {
			p.Resource("orders").Write(ctx)
		}
		m.release(ctx, c, owner)
		done++
	}
}

func (m mistake) acquire(ctx context.Context, c *redis.Client, owner string) bool {
	switch m {
	case noTTL:
		return c.SetNX(ctx, orderKey, owner, 0).Val()
	case setThenExpire:
		return c.SetNX(ctx, orderKey, owner, 0).Val() && c.Expire(ctx, orderKey, orderTTL).Val()
	case existsThenSet:
		n, err := c.Exists(ctx, orderKey).Result()
		return err == nil && n == 0 && c.Set(ctx, orderKey, owner, orderTTL).Err() == nil
	}
	return c.SetNX(ctx, orderKey, owner, orderTTL).Val()
}

func (m mistake) release(ctx context.Context, c *redis.Client, owner string) {
	const script = `if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('del', KEYS[1])`
	switch {
	case m == bareDelete, m == getThenDelete && c.Get(ctx, orderKey).Val() == owner:
		c.Del(ctx, orderKey)
	case m != getThenDelete:
		c.Eval(ctx, script, []string{orderKey}, owner)
	}
}

// giveUp is after how many runs a search counts as if it had found its bug.
const giveUp = 2000

// runsToFind searches sim.Service for a mistake, with the aimed runs first or without them.
func runsToFind(t *testing.T, m mistake, aimed bool, seed uint64) (runs int) {
	options := []sim.Option{simtest.InBubble(t), simtest.LockKeys(orderKey)}
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(m.work)), Options: options})
	defer j.Close()
	counting := judge.Watch{BeforeRun: func(sim.Scenario) { runs++ }}
	s := search.New(j.Watched(counting), space.Space(sim.Service()), search.Config{})
	found := aimed && s.Aim(func() bool { return true }) != nil
	for n := uint64(0); !found && runs < giveUp; n++ {
		found = s.Seed(seed<<32+n) != nil
	}
	return runs
}

// measureFinding compares how soon aimed and random faults find a bug. Each round has another seed.
func measureFinding() error {
	return inTest(func(t *testing.T) error {
		table := [][]string{{"mistake", "runs, aimed", "runs, random", "processor ms, aimed", "processor ms, random"}}
		for _, m := range []mistake{noTTL, setThenExpire, constantOwner, bareDelete, getThenDelete, existsThenSet, fromReply} {
			var seeds [2]uint64
			figures, err := medians(2, *rounds, func(i int) ([]float64, error) {
				runs := 0
				seeds[i]++
				processorSeconds := cost(func() { runs = runsToFind(t, m, i == 0, seeds[i]) })[1]
				return []float64{float64(runs), 1000 * processorSeconds}, nil
			})
			if err != nil {
				return err
			}
			aimed, random := figures[0], figures[1]
			table = append(table, append([]string{string(m)}, cells([]float64{aimed[0], random[0], aimed[1], random[1]})...))
		}
		printTable(table)
		return nil
	})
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
