package simlock_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// The mistakes of a watchdogLock.
const (
	soundWatchdog     mistake = "sound-watchdog"
	slowReleaseStops  mistake = "slow-release-stops-successor"
	slowReleaseEnds   mistake = "slow-release-ends-successor"
	staleReleaseStops mistake = "stale-release-stops-successor"
	renewalsAddUp     mistake = "renewals-add-up"
	orphanedAttempt   mistake = "orphaned-attempt"
	renewalRearms     mistake = "renewal-rearms"
	errorKeepsRenewal mistake = "failed-release-keeps-watchdog"
	errorKeepsClient  mistake = "failed-release-blocks-client"
	renewalNeedsAll   mistake = "watchdog-needs-all-servers"
	lastMillisecond   mistake = "last-millisecond"
	releaseGivesUp    mistake = "release-gives-up"
	closeIsSilent     mistake = "close-is-silent"
	returnsEarly      mistake = "release-returns-early"
	stopsHalfway      mistake = "watchdog-stops-halfway"
	limitsHold        mistake = "limits-hold" // this is safe
	blocksAndStops    mistake = "failed-release-blocks-and-slow-release-stops"
)

// A watchdogLock is a Redlock on three servers, with a mistake in how its leases begin or end.
type watchdogLock struct {
	mistake   mistake
	p         *sim.Process
	ttl       time.Duration
	servers   []*redis.Client
	latest    atomic.Pointer[watchedLease]
	isBlocked atomic.Bool
}

type watchedLease struct {
	*watchdogLock
	owner     string
	held      context.Context
	end       context.CancelFunc
	expiry    *time.Timer
	isStopped atomic.Bool
}

func withWatchdog(m mistake) simlock.Lock {
	open := func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		l := &watchdogLock{mistake: m, p: p, ttl: ttl}
		for _, name := range p.Nodes() {
			options := simredis.Options(p, name)
			options.ContextTimeoutEnabled = true
			l.servers = append(l.servers, redis.NewClient(options))
		}
		return simlock.Client{Acquire: l.acquire, Close: l.close}, nil
	}
	return simlock.Lock{Open: open, Servers: 3, AutoRenews: true, SurvivesMinority: true, SurvivesFailedRenewal: true}
}

func (l *watchdogLock) close() {
	if lease := l.latest.Load(); lease != nil && l.mistake == closeIsSilent {
		lease.stopSilently()
	}
	for _, server := range l.servers {
		server.Close()
	}
}

func (l *watchdogLock) acquire(ctx context.Context) (simlock.Lease, error) {
	script := `return redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) and 1`
	if l.mistake == lastMillisecond {
		script += ` or redis.call("PTTL", KEYS[1]) == 0`
	}
	lease, asked := &watchedLease{watchdogLock: l, owner: rand.Text()}, time.Now()
	if l.isBlocked.Load() || lease.votes(script, l.servers) < 2 || l.validFor(asked) <= 0 {
		lease.votes(ifOwner+releaseScript, l.servers)
		return simlock.Lease{}, errors.New("refused")
	}
	lease.held, lease.end = context.WithCancel(context.Background())
	lease.expiry = time.AfterFunc(l.validFor(asked), lease.end)
	l.latest.Store(lease)
	go lease.watch()
	if l.mistake == orphanedAttempt && ctx.Err() != nil {
		return simlock.Lease{}, ctx.Err()
	}
	return simlock.Lease{Release: lease.release, Lost: lease.held.Done()}, nil
}

func (l *watchdogLock) validFor(asked time.Time) time.Duration {
	return l.ttl*97/100 - time.Since(asked)
}

func (l *watchedLease) votes(script string, servers []*redis.Client) int64 {
	ctx, cancel := context.WithTimeout(context.Background(), l.ttl/20)
	defer cancel()
	var votes atomic.Int64
	var group sync.WaitGroup
	for _, server := range servers {
		group.Go(func() {
			vote, _ := server.Eval(ctx, script, []string{"lock"}, l.owner, l.ttl.Milliseconds()).Int64()
			votes.Add(vote)
		})
	}
	group.Wait()
	return votes.Load()
}

func (l *watchedLease) watch() {
	script := ifOwner + renewScript
	switch l.mistake {
	case renewalsAddUp:
		script = ifOwner + `return redis.call("PEXPIRE", KEYS[1], ARGV[2] + redis.call("PTTL", KEYS[1]))`
	case renewalRearms:
		script = `redis.call("SET", KEYS[1], ARGV[1], "NX") ` + script
	}
	granted := time.Now()
	for clock.Sleep(l.p.Context(), l.p.Clock(), l.ttl*3/10) == nil && !l.isStopped.Load() {
		asked := time.Now()
		switch isLong := asked.Sub(granted) > 10*l.ttl; {
		case isLong && l.mistake == stopsHalfway:
			l.stopSilently()
			return
		case isLong && l.mistake == limitsHold:
			return
		}
		votes := l.votes(script, l.servers)
		switch {
		case votes < 3 && l.mistake == renewalNeedsAll:
			l.stopSilently()
		case votes >= 2:
			l.expiry.Reset(l.validFor(asked))
			if l.mistake == renewalRearms {
				l.isStopped.Store(false)
			}
		}
	}
}

func (l *watchedLease) stopSilently() {
	l.isStopped.Store(true)
	l.expiry.Stop()
}

func (l *watchedLease) release(ctx context.Context) error {
	if l.mistake == returnsEarly && ctx.Err() != nil {
		return ctx.Err()
	}
	wasHeld := l.held.Err() == nil
	l.end()
	l.isStopped.Store(l.mistake != errorKeepsRenewal)
	if l.mistake == releaseGivesUp && l.votes("return 1", l.servers[1:2]) == 0 {
		return errors.New("a server is down")
	}
	if l.votes(ifOwner+releaseScript, l.servers) < 2 && wasHeld {
		l.isBlocked.Store(l.mistake == errorKeepsClient || l.mistake == blocksAndStops)
		return errors.New("not released")
	}
	l.isStopped.Store(true)
	switch latest := l.latest.Load(); {
	case l.mistake == slowReleaseStops && wasHeld, l.mistake == blocksAndStops && wasHeld:
		latest.stopSilently()
	case l.mistake == staleReleaseStops && !wasHeld:
		latest.stopSilently()
	case l.mistake == slowReleaseEnds && wasHeld:
		latest.end()
	}
	return nil
}

const stillRefused = "the lock is still refused to c. 2m0s after all leases and faults have ended"

var mistakesInLives = []struct {
	mistake mistake
	report  string
}{
	{slowReleaseStops, "two holders .* while goroutine 2 of c1 holds it"},
	{slowReleaseEnds, "goroutine 2 of c1 loses the lock .* no fault has disturbed that lease: the lock has signalled"},
	{staleReleaseStops, "two holders .* even if it is lost"},
	{renewalsAddUp, stillRefused + ".* Cause: c1 crashed .* for twenty TTLs"},
	{orphanedAttempt, stillRefused + ".* must release that lease"},
	{renewalRearms, stillRefused + ".* when its first renewal is due"},
	{errorKeepsRenewal, stillRefused + ` The release by goroutine 1 of c1 has returned "not released". ` +
		"Even a release that fails must end the renewals, and let its own process take the lock again"},
	{errorKeepsClient, "still refused to c1"},
	{renewalNeedsAll, "two holders"},
	{lastMillisecond, "two holders .* exactly one TTL after"},
	{returnsEarly, stillRefused + ".* releases it then with a context that has ended"},
	{stopsHalfway, "two holders during a hold of twenty TTLs: c2 is granted the lock while c1 holds it"},
}

func watchdogAdapters() map[string]simlock.Lock {
	known, accepted := withWatchdog(staleReleaseStops), withWatchdog(staleReleaseStops)
	known.Known = map[simlock.Property]string{simlock.Exclusion: "a bug"}
	accepted.Options = []sim.Option{simtest.Accept("two-holders")}
	named := map[string]simlock.Lock{
		"known-elsewhere": known, "accepted-elsewhere": accepted,
		"limits-hold-late": noticingLate(withWatchdog(limitsHold)),
		"stops-unnoticed":  noticingLate(withWatchdog(stopsHalfway)),
		"ends-unpromised":  promisingLess(withWatchdog(slowReleaseEnds)),
		"sound-unpromised": promisingLess(withWatchdog(soundWatchdog)),
	}
	for _, m := range []mistake{soundWatchdog, releaseGivesUp, closeIsSilent, limitsHold} {
		named[string(m)] = withWatchdog(m)
	}
	for _, m := range mistakesInLives {
		named[string(m.mistake)] = withWatchdog(m.mistake)
	}
	return named
}

func promisingLess(lock simlock.Lock) simlock.Lock {
	lock.SurvivesFailedRenewal = false
	return lock
}

// noticingLate returns a lock that signals each loss eight TTLs after its deadline, and says so.
func noticingLate(lock simlock.Lock) simlock.Lock {
	const delay = 80 * time.Second
	lock.NoticesWithin = delay
	return around(lock, func(_ *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			lease, err := acquire(ctx)
			if err != nil {
				return lease, err
			}
			lost := make(chan struct{})
			go func() {
				<-lease.Lost
				time.AfterFunc(delay, func() { close(lost) })
			}()
			return simlock.Lease{Release: lease.Release, Lost: lost}, nil
		}
	})
}

func livesOf(lock mistake, seed int) run {
	return run{lock: string(lock), properties: simlock.Lives, seed: seed, flags: []string{"-test.short"}}
}

func findMistakesInLives(t *testing.T, seed int) {
	for _, m := range mistakesInLives {
		t.Run(string(m.mistake), func(t *testing.T) { livesOf(m.mistake, seed).expect(t, false, m.report, "lives failed") })
	}
}

func passSafeLives(t *testing.T, seed int) {
	for _, lock := range []mistake{soundWatchdog, "sound-unpromised", "host", "never", "no-deadline"} {
		t.Run(string(lock), func(t *testing.T) { livesOf(lock, seed).expect(t, true, "lives held", "!Note:", "!Warning") })
	}
	t.Run("election", func(t *testing.T) {
		livesOf("election", seed).expect(t, true, "lives held", "Note: "+slowShutdown, "!Note:.*Note:", "!Warning")
	})
}

func TestLivesFindMistakes(t *testing.T) { findMistakesInLives(t, 1) }

func TestLivesOfSafeLocks(t *testing.T) { passSafeLives(t, 1) }

func TestLivesWithOtherSeeds(t *testing.T) {
	testkit.Long(t)
	for seed := 2; seed <= 3; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			findMistakesInLives(t, seed)
			passSafeLives(t, seed)
		})
	}
}

func TestLivesShrinkAndReplay(t *testing.T) {
	const lives = "goroutine 1 of c1 takes the lock shortly before 4m0.1s, and releases it then .* c2 does nothing"
	r := livesOf(errorKeepsRenewal, 1)
	r.folder = t.TempDir()
	r.expect(t, false, lives)
	r.expect(t, false, "which an earlier run has saved", lives, "!no longer has this scenario")
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/lives.json")
	r.expect(t, false, stillRefused)
	r.lock = string(soundWatchdog)
	r.expect(t, true, "passes now|may show no fix") // the fixed lock may not get to all saved actions
}

func TestSlowReleaseIsNoExcuse(t *testing.T) {
	const lost = "goroutine 2 of c1 loses the lock .* no fault has disturbed that lease"
	r := livesOf("ends-unpromised", 1)
	r.folder = t.TempDir()
	r.expect(t, false, lost, "lives failed")
	r.expect(t, false, "which an earlier run has saved", lost)
}

func TestAdapterThatDropsALateGrant(t *testing.T) {
	livesOf("own-limit-by-do", 1).expect(t, false, "the lock or its adapter must release that lease")
}

func TestLeaseOutlastsAStaleRelease(t *testing.T) {
	run{lock: string(staleReleaseStops), properties: simlock.StaleHolder}.expect(t, false,
		"stale-holder failed two holders after the release of a lease that was lost")
}

func TestKnownTwoHoldersCoverLives(t *testing.T) {
	for lock, reason := range map[string]string{
		"known-elsewhere":    "known taken for the known failure of exclusion; two holders",
		"accepted-elsewhere": `known taken for the known failure of simtest.Accept\("two-holders"\); two holders`,
	} {
		run{lock: lock, properties: "stale|lives"}.expect(t, true, "stale-holder "+reason, "lives "+reason,
			"Note: The property lives has failed: two holders")
	}
}

// oneLife leaves the time to the experiments and notes that follow the generated lives.
var oneLife = []string{"-rapid.checks=1"}

func TestLockMayLimitItsHold(t *testing.T) {
	for _, lock := range []string{string(limitsHold), "limits-hold-late"} {
		run{lock: lock, properties: simlock.Lives, flags: oneLife}.expect(t, true, "lives held")
	}
	run{lock: "stops-unnoticed", properties: simlock.Lives, flags: oneLife}.expect(t, false,
		"lives failed two holders during a hold of twenty TTLs")
}

const slowShutdown = `Another client gets the lock \S+ after the context of Do has ended, although the work has not returned`

func TestNoteOnSlowShutdown(t *testing.T) {
	run{lock: "election", properties: simlock.Lives, flags: append(oneLife, quiet...)}.expect(t, true,
		"passed, but Note: "+slowShutdown)
	for _, lock := range []string{"redlock", "redlock-on-three", "stands-again"} {
		run{lock: lock, properties: simlock.Lives, flags: oneLife}.expect(t, true, "lives held", "!Note:")
	}
}

func TestNotesOnEndings(t *testing.T) {
	for lock, note := range map[mistake]string{
		closeIsSilent:  "Close leaves a holder working without its lock",
		releaseGivesUp: "With only B down, a release leaves the lock taken",
	} {
		r := run{lock: string(lock), properties: simlock.Lives, flags: []string{"-test.v=false", "-rapid.checks=1"}}
		r.expect(t, true, "passed, but Note: "+note, "!Note:.*Note:")
	}
}
