package simlock_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// The ways in which a tokenLock makes its tokens. The first four are safe.
const (
	countsInGrant    mistake = "counts-in-grant"
	countsHandovers  mistake = "counts-handovers"
	retakesWithToken mistake = "retakes-with-new-token"
	writesBack       mistake = "writes-back"

	countsAfter       mistake = "counts-after-grant"
	countsBefore      mistake = "counts-before-grant"
	countsInProcess   mistake = "counts-in-process"
	counterExpires    mistake = "counter-expires"
	readsServerClock  mistake = "reads-server-clock"
	sharesInProcess   mistake = "shares-token-in-process"
	retakesSilently   mistake = "retakes-with-old-token"
	takesHighest      mistake = "takes-highest-counter"
	writesBackAsText  mistake = "writes-back-as-text"
	skipsFailedWrites mistake = "ignores-failed-write-back"
)

// In these scripts, KEYS are the lock and the counter, and ARGV are the owner, the TTL and one more value.
const (
	takeKey      = `if not redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) then return 0 end `
	increment    = `return redis.call("INCR", KEYS[2])`
	onNewProcess = `if redis.call("GETSET", "process", ARGV[3]) == ARGV[3] then return redis.call("GET", KEYS[2]) + 0 end `
)

// A tokenLock has fencing tokens. A call makes one attempt, and the caller renews the lease.
type tokenLock struct {
	mistake mistake
	process string
	ttl     time.Duration
	servers []*redis.Client
	grants  atomic.Int64
	isBusy  atomic.Bool // with countsHandovers: the process has a lease, or is asking for one
}

type tokenLease struct {
	*tokenLock
	owner    string
	token    int64
	deadline time.Time
}

func withTokens(m mistake) simlock.Lock {
	servers := 1
	if slices.Contains([]mistake{writesBack, takesHighest, writesBackAsText, skipsFailedWrites}, m) {
		servers = 3
	}
	open := func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		l := &tokenLock{mistake: m, process: rand.Text(), ttl: ttl}
		for _, name := range p.Nodes() {
			server := withReadTimeout(p, name, ttl/20)
			p.Cleanup(func() { server.Close() })
			l.servers = append(l.servers, server)
		}
		return simlock.Client{Acquire: l.acquire}, nil
	}
	return simlock.Lock{Open: open, Servers: servers, SurvivesMinority: servers == 3}
}

func (l *tokenLock) acquire(ctx context.Context) (simlock.Lease, error) {
	if l.mistake == countsHandovers && l.isBusy.Swap(true) {
		return simlock.Lease{}, errors.New("this process has the lock")
	}
	lease := &tokenLease{tokenLock: l, owner: rand.Text(), deadline: time.Now().Add(l.ttl * 9 / 10)}
	lease.token = lease.take(ctx)
	if lease.token == 0 {
		lease.release(context.WithoutCancel(ctx))
		return simlock.Lease{}, errors.New("refused")
	}
	return simlock.Lease{
		Release: lease.release, Renew: lease.renew,
		Deadline: func() time.Time { return lease.deadline },
		Fence:    func() (uint64, bool) { return uint64(lease.token), true },
	}, nil
}

// highest runs a script on each server, and returns the highest result. That is 0 unless a majority has a positive one.
func (l *tokenLease) highest(ctx context.Context, script string, value any) int64 {
	results := make([]int64, len(l.servers))
	for i, server := range l.servers {
		results[i], _ = server.Eval(ctx, script, []string{"lock", "counter"}, l.owner, l.ttl.Milliseconds(), value).Int64()
	}
	slices.Sort(results)
	if median := results[len(results)/2]; median <= 0 {
		return 0
	}
	return slices.Max(results)
}

// take returns the token of a grant, or 0.
func (l *tokenLease) take(ctx context.Context) int64 {
	run := func(script string) int64 { return l.highest(ctx, script, l.process) }
	switch l.mistake {
	case countsAfter:
		if run(takeKey+"return 1") == 0 {
			return 0
		}
		return run(increment)
	case countsBefore:
		token := run(increment)
		return token * run(takeKey+"return 1")
	case countsInProcess:
		return run(takeKey+"return 1") * l.grants.Add(1)
	case counterExpires:
		return run(takeKey + `redis.call("SET", KEYS[2], 0, "NX", "EX", 86400) ` + increment)
	case readsServerClock:
		return run(takeKey + `local now = redis.call("TIME") return now[1] * 1000000 + now[2]`)
	case countsHandovers, sharesInProcess:
		return run(takeKey + onNewProcess + increment)
	case writesBack, writesBackAsText, skipsFailedWrites:
		return l.writeBack(ctx, run(takeKey+increment))
	}
	return run(takeKey + increment)
}

// writeBack raises the counters of a majority to a token, so that each later majority knows it.
func (l *tokenLease) writeBack(ctx context.Context, token int64) int64 {
	if token == 0 {
		return 0
	}
	isHigher := `ARGV[3] + 0 > redis.call("GET", KEYS[2]) + 0`
	if l.mistake == writesBackAsText {
		isHigher = `ARGV[3] > redis.call("GET", KEYS[2])`
	}
	script := ifOwner + "if " + isHigher + ` then redis.call("SET", KEYS[2], ARGV[3]) end return 1`
	if l.highest(ctx, script, token) == 0 && l.mistake != skipsFailedWrites {
		return 0
	}
	return token
}

func (l *tokenLease) renew(ctx context.Context) error {
	deadline := time.Now().Add(l.ttl * 9 / 10)
	if l.highest(ctx, ifOwner+renewScript, "") > 0 {
		l.deadline = deadline
		return nil
	}
	if l.mistake != retakesWithToken && l.mistake != retakesSilently {
		return errors.New("lost")
	}
	token := l.take(ctx)
	if token == 0 {
		return errors.New("lost")
	}
	if l.mistake == retakesWithToken {
		l.token = token
	}
	l.deadline = deadline
	return nil
}

func (l *tokenLease) release(ctx context.Context) error {
	defer l.isBusy.Store(false)
	l.highest(ctx, ifOwner+releaseScript, "")
	return nil
}

func ourFencedLock(servers int, options ...redlock.Option) simlock.Lock {
	lock := ourLock(servers)
	lock.Open = func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		var nodes []redlock.Node
		for _, client := range simredis.Clients(p) {
			nodes = append(nodes, redlock.RedisNode(client))
		}
		lock, err := redlock.New(nodes, options...)
		do := func(ctx context.Context, work func(context.Context)) error {
			return redlock.Do(ctx, lock, "job", ttl, func(held context.Context, token redlock.Token) error {
				work(simlock.WithFence(held, token.Fence))
				return nil
			})
		}
		return simlock.Client{Do: do, Close: func() { lock.Close() }}, err
	}
	return lock
}

const (
	repeated   = "a fencing token is repeated, so a store accepts the writes of both holders: "
	goesBack   = "fencing tokens go back, so a store refuses the new holder and accepts the old one: "
	notHighest = "the holder's fencing token is not the highest, so a store refuses the holder and accepts a former one: "
	anyHarm    = "(" + repeated + "|" + goesBack + "|" + notHighest + ")"
)

var mistakesInTokens = []struct {
	mistake mistake
	harm    string
}{
	{countsAfter, notHighest},
	{countsBefore, notHighest},
	{countsInProcess, repeated},
	{counterExpires, "(" + repeated + "|" + goesBack + ")"},
	{readsServerClock, goesBack},
	{sharesInProcess, repeated},
	{retakesSilently, notHighest},
	{takesHighest, anyHarm},
	{writesBackAsText, anyHarm},
	{skipsFailedWrites, anyHarm},
}

func fencingAdapters() map[string]simlock.Lock {
	withTTL := func(ttl time.Duration) simlock.Lock { return simlock.Lock{Open: openFenced, TTL: ttl} }
	named := map[string]simlock.Lock{
		"manual":               {Open: openFenced},
		"manual-short-ttl":     withTTL(500 * time.Millisecond),
		"manual-long-ttl":      withTTL(10 * time.Minute),
		"fenced-redlock":       ourFencedLock(1, redlock.WithFencing()),
		"fenced-redlock-three": ourFencedLock(3, redlock.WithFencing()),
		"unfenced-redlock":     ourFencedLock(1),
		"fence-panics":         withLeases(func(l *simlock.Lease) { l.Fence = func() (uint64, bool) { panic("no token") } }),
		"tokens-known":         knowing(withTokens(countsAfter), simlock.Fencing),
		"tokens-known-leak":    knowing(withTokens(countsAfter), simlock.NoLeak),
		"tokens-known-overlap": knowing(withTokens(countsAfter), simlock.Exclusion),
		"repeat-known-overlap": knowing(withTokens(countsInProcess), simlock.Exclusion),
	}
	for _, m := range []mistake{countsInGrant, countsHandovers, retakesWithToken, writesBack} {
		named[string(m)] = withTokens(m)
	}
	for _, m := range mistakesInTokens {
		named[string(m.mistake)] = withTokens(m.mistake)
	}
	return named
}

func fencingOf(lock mistake, seed int) run {
	return run{lock: string(lock), properties: simlock.Fencing, seed: seed, flags: []string{"-test.short"}}
}

func findMistakesInTokens(t *testing.T, seed int) {
	const token = `token \d+ \([^)]*c[12] asked at \S+ and had it at \S+\)`
	for _, m := range mistakesInTokens {
		t.Run(string(m.mistake), func(t *testing.T) {
			r := fencingOf(m.mistake, seed)
			r.flags = append(r.flags, "-rapid.shrinktime=0s") // shrinking would take most of the time
			r.expect(t, false, "fencing failed "+m.harm+token+" (comes after|is below) "+token, "!c2 does nothing")
		})
	}
}

func passSafeTokens(t *testing.T, seed int, locks ...mistake) {
	for _, lock := range locks {
		t.Run(string(lock), func(t *testing.T) {
			fencingOf(lock, seed).expect(t, true, "fencing held while no server loses its data", "!not checked", "!Warning")
		})
	}
}

var safeTokens = []mistake{"manual", countsHandovers, retakesWithToken, writesBack, "fenced-redlock"}

func TestMistakesInTokens(t *testing.T) { findMistakesInTokens(t, 1) }

func TestSafeTokens(t *testing.T) { passSafeTokens(t, 1, safeTokens...) }

func TestTokensWithOtherSeeds(t *testing.T) {
	testkit.Long(t)
	for seed := 1; seed <= 3; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			passSafeTokens(t, seed, "fenced-redlock-three", "manual-short-ttl", "manual-long-ttl")
			if seed > 1 {
				findMistakesInTokens(t, seed)
				passSafeTokens(t, seed, safeTokens...)
			}
		})
	}
}

func TestManualsFencedLockHasAllProperties(t *testing.T) {
	testkit.Long(t)
	run{lock: "manual", flags: []string{"-test.short"}}.expect(t, true, "fencing held", "exclusion held")
}

// call returns the pattern for a script and its reply in the line Calls of a report.
func call(client string, reply int) string {
	return fmt.Sprintf(`%s to A at \S+ EVAL [^→]*→ %d \[[^]]*\] \([^)]*\)`, client, reply)
}

func TestBadTokenShrinksAndReplays(t *testing.T) {
	calls := "Calls: " + call("c1", 1) + " … " + call("c2", 1) + " " + call("c2", 4) + " … " + call("c1", 5)
	r := fencingOf(countsAfter, 1)
	r.folder = t.TempDir()
	r.expect(t, false, notHighest+`token 4 \(c2 .* token 5 \(goroutine 1 of c1 `, "Cause: c1 was paused", calls)
	r.expect(t, false, "which an earlier run has saved", calls)
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/fencing.json")
	r.expect(t, false, notHighest, `goroutine 1 of c1 has the fencing token \d+ \(lease \d+\)`)
	r.lock = string(countsInGrant)
	r.expect(t, true, "passes now|may show no fix") // the fixed lock may not get to all saved actions
}

func TestReportShowsOnlyTheCallsOfTheTokens(t *testing.T) {
	fencingOf(counterExpires, 1).expect(t, false, "Calls: "+call("c2", 3)+" … "+call("c1", 1)+" ← then the check failed",
		"Try: make the code tolerate wall clocks that step", "!Skew")
	fencingOf(countsInProcess, 1).expect(t, false, "Calls: "+call("c1", 1)+" … "+call("c2", 1)+" ← then the check failed")
}

func TestLockWithoutTokensHasNoRow(t *testing.T) {
	for _, lock := range []string{string(none), "redlock"} {
		run{lock: lock, properties: "fencing|cancellation"}.expect(t, true, "cancellation held", "!fencing")
	}
}

func TestFenceWithoutTokenIsNotTested(t *testing.T) {
	run{lock: "unfenced-redlock", properties: simlock.Fencing, flags: quiet}.expect(t, true,
		"Note: The property fencing was not tested: Lease.Fence returns false")
}

func TestFenceThatPanicsFails(t *testing.T) {
	fencingOf("fence-panics", 1).expect(t, false, "fencing failed .*no token")
}

func TestOnlyItsOwnEntryExcusesABadToken(t *testing.T) {
	fencingOf("tokens-known", 1).expect(t, true, "fencing known a bug")
	fencingOf("tokens-known-leak", 1).expect(t, false, "fencing failed "+notHighest)
	fencingOf("repeat-known-overlap", 1).expect(t, false, "fencing failed "+repeated)
}

func TestPassSaysThatARuleIsOff(t *testing.T) {
	fencingOf("tokens-known-overlap", 1).expect(t, true, "fencing held .* not checked that a valid lease has the highest token")
}
