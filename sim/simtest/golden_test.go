package simtest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/recorded"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/history"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// A recordedWorkload has its hashes in testdata/hashes.
type recordedWorkload struct {
	name         string
	work         sim.Workload
	option       sim.Option
	needMachines bool
}

var recordedWorkloads = []recordedWorkload{
	{name: "steps"},
	{name: "racing", work: racing},
	{name: "fenced", work: writesFenced, option: simtest.ForCorrectness()},
	{name: "own-lock", work: locksByItself, option: simtest.LockKeys("lock:*")},
	{name: "unmodified", work: unmodified, needMachines: true},
}

func writesFenced(p *sim.Process) {
	lock := p.Lock(redlock.WithFencing())
	redlock.Do(p.Context(), lock, "k", time.Second, func(ctx context.Context, token redlock.Token) error {
		p.Sleep(1500 * time.Millisecond)
		fence, _ := token.Fence()
		return p.Resource("ledger").WriteFenced(ctx, fence)
	})
}

func locksByItself(p *sim.Process) {
	ctx, client := p.Context(), anonymousClient(simredis.Options(p, p.Nodes()[0]))
	defer client.Close()
	for range 3 {
		if client.SetNX(ctx, "lock:orders", p.Name(), time.Second).Val() {
			leave := p.Critical("orders")
			p.Sleep(300 * time.Millisecond)
			leave()
			client.Eval(ctx, `return redis.call('del', KEYS[1])`, []string{"lock:orders"})
		}
		client.Do(ctx, "client", "pause", 1) // is not simulated
		p.Sleep(400 * time.Millisecond)
	}
}

// unmodified uses what only machines simulate: addresses, package time, randomness and the order of goroutines.
func unmodified(p *sim.Process) {
	client := anonymousClient(&redis.Options{Addr: p.Nodes()[0] + ":6379", PoolSize: 4})
	defer client.Close()
	once := &redis.Options{Addr: p.Nodes()[0] + ":9091", MaxRetries: -1}
	once.DialerRetries = 1
	elsewhere := anonymousClient(once)
	defer elsewhere.Close()
	elsewhere.Ping(p.Context())
	lock := redlock.NewLock(client)
	defer lock.Close()
	context.AfterFunc(p.Context(), func() { p.Logf("shuts down") })
	p.Cleanup(func() { time.Sleep(time.Second) })
	redlock.Do(p.Context(), lock, "k", time.Second, func(ctx context.Context, _ redlock.Token) error {
		go client.Incr(ctx, "jobs")
		return clock.Sleep(ctx, p.Clock(), 1500*time.Millisecond)
	})
}

// TestRecordedHashes compares runs in bubbles, and on machines under "replay test", with those recorded in
// testdata/hashes. A change that only moves code must not change them.
func TestRecordedHashes(t *testing.T) {
	machines.Thorough(t)
	file := "testdata/hashes/bubble.txt"
	if simtest.OnMachines() {
		file = "testdata/hashes/machines.txt"
	}
	recorded.Run(t, file, func() (lines string) {
		for _, w := range recordedWorkloads {
			if !w.needMachines || simtest.OnMachines() {
				lines += fmt.Sprintln(w.name, w.hash(t))
			}
		}
		return lines
	})
}

// anonymousClient returns a client whose handshake does not name the patch release of Go, which the hash would cover.
func anonymousClient(options *redis.Options) *redis.Client {
	options.DisableIdentity = true
	return redis.NewClient(options)
}

// hash returns one hash for the runs of several seeds.
func (w recordedWorkload) hash(t *testing.T) (all history.Hash) {
	space, options := sim.Faulty(), []sim.Option{simtest.InBubble(t)}
	if w.work != nil {
		space, options = space.ForWorkload().TTL(time.Second), append(options, sim.Do(w.work))
	}
	if w.option != nil {
		options = append(options, w.option)
	}
	runner := sim.NewRunner(options...)
	defer runner.Close()
	for seed := range uint64(60) {
		h, err := runner.Run(sim.Generate(space, seed))
		if err != nil {
			t.Fatalf("%s, seed %d: %v", w.name, seed, err)
		}
		all = all.Text(h.Hash().String())
	}
	return all
}
