package check_test

import (
	"context"
	cryptorand "crypto/rand"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/search"
	"driftlock/sim/tune/grid"

	"github.com/redis/go-redis/v9"
)

// takeReadOrWriteLock keeps the readers and the writers in two sorted sets, whose scores are expiry times.
var takeReadOrWriteLock = redis.NewScript(`
local id, write, ttl = ARGV[1], ARGV[2] == '1', tonumber(ARGV[3])
local t = redis.call('TIME')
local now = t[1] * 1000 + math.floor(t[2] / 1000)
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
redis.call('ZREMRANGEBYSCORE', KEYS[2], '-inf', now)
if redis.call('ZCARD', KEYS[2]) > 0 then return 0 end
if write and redis.call('ZCARD', KEYS[1]) > 0 then return 0 end
local key = write and KEYS[2] or KEYS[1]
redis.call('ZADD', key, now + ttl, id)
redis.call('PEXPIRE', key, ttl)
return 1`)

// worksAtRandom works for a random time under that lock, and stops before its lease ends.
func worksAtRandom(p *sim.Process) {
	const ttl = 10 * time.Second
	rdb := redis.NewClient(&redis.Options{Addr: "A:6379", ContextTimeoutEnabled: true})
	p.Cleanup(func() { rdb.Close() })
	pause := func(ctx context.Context, d time.Duration) {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	work := func(ctx context.Context, writes bool) {
		for _, c := range []string{"c1", "c2", "c3"} { // a reader takes its own section, and a writer those of all
			if writes || c == p.Name() {
				defer p.Critical("doc/" + c)()
			}
		}
		pause(ctx, rand.N(12*time.Second))
	}
	tryOnce := func(ctx context.Context, writes bool) (hasWorked bool) {
		keys := []string{"doc:readers", "doc:writers"}
		id, start := cryptorand.Text(), time.Now()
		if got, err := takeReadOrWriteLock.Run(ctx, rdb, keys, id, writes, ttl.Milliseconds()).Bool(); err != nil || !got {
			return false
		}
		held, cancel := context.WithDeadline(ctx, start.Add(ttl-200*time.Millisecond))
		if held.Err() == nil {
			work(held, writes)
		}
		cancel()
		release, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		rdb.ZRem(release, map[bool]string{false: keys[0], true: keys[1]}[writes], id)
		return true
	}
	for ctx := p.Context(); ctx.Err() == nil; pause(ctx, rand.N(2*time.Second)) {
		writes := rand.N(3) == 0
		for ctx.Err() == nil && !tryOnce(ctx, writes) {
			pause(ctx, 500*time.Millisecond)
		}
	}
}

// With this seed, an early rival loads the script, so the holder enters a round trip sooner than without that rival.
func TestWorkOfRandomLengthHasItsDeadline(t *testing.T) {
	onMachines(t)
	sp := space.Space(sim.Service().TTL(10 * time.Second))
	s := search.New(newJudge(t, worksAtRandom), sp, search.Config{Seed: 3, FirstSeed: 3})
	if o := s.Measure(func() bool { return true }); o != nil {
		t.Fatal(diagnose(t, s, o).text)
	}
	margins := s.Coverage.Margins()
	lacksMargin := func(m grid.Margin) bool { return m.Value == nil || *m.Value <= 0 }
	if len(margins) != 3 || slices.ContainsFunc(margins, lacksMargin) {
		t.Errorf("want a positive margin for each of the three sections, got %v", margins)
	}
}
