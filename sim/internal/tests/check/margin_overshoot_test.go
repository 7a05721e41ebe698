package check_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/search"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
)

const renewsLock = `return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("PEXPIRE", KEYS[1], ARGV[2]) or 0`

// A pager has a deadline of 8 s for its lease. But go-redis ignores that deadline while it waits up to 3 s for a reply.
type pager struct {
	ttl         time.Duration
	pages       int           // the number of requests in the work
	nap         time.Duration // after each request
	onRealClock bool          // the deadline is kept with package time
	renews      bool          // it takes a fresh lease after a second of its work
}

func (w pager) run(p *sim.Process) {
	timer := p.Clock()
	if w.onRealClock {
		timer = clockwork.NewRealClock()
	}
	ctx, cancel := clock.WithTimeout(p.Context(), timer, 8*time.Second)
	defer cancel()
	rdb := timelyClient(p)
	if !rdb.SetNX(ctx, "lock", p.Name(), w.ttl).Val() || ctx.Err() != nil {
		return
	}
	defer p.Critical("export")()
	if w.renews {
		if clock.Sleep(ctx, timer, time.Second) != nil {
			return
		}
		fresh, cancel := clock.WithTimeout(p.Context(), timer, 8*time.Second)
		defer cancel()
		renewed := clientWithTimeout(p, time.Second).Eval(ctx, renewsLock, []string{"lock"}, p.Name(), w.ttl.Milliseconds())
		if ctx = fresh; renewed.Val() != int64(1) {
			return
		}
	}
	for range w.pages {
		if rdb.Incr(ctx, "pages").Err() != nil || clock.Sleep(ctx, p.Clock(), w.nap) != nil || ctx.Err() != nil {
			return
		}
	}
}

// With clocks that are 0.5 % off, a key of 12 s expires at 11.94 s. The deadline is at 8.04 s, so a request that is
// sent just before the deadline lasts until 11.04 s, or 11.06 s in full simulation, where its timeout drifts too. Three
// requests can only last until 9 s, or 9.05 s.
func TestMarginCountsARequestThatIgnoresTheDeadline(t *testing.T) {
	thorough(t)
	const ttl = 12 * time.Second
	untilTimeout, afterThree := `90\dms`, `2\.9\d+s`
	if simtest.OnMachines() {
		untilTimeout, afterThree = `88\dms`, `2\.89\ds`
	}
	for w, margin := range map[pager]string{
		{ttl: ttl, pages: 3}:  afterThree,
		{ttl: ttl, pages: 4}:  untilTimeout,
		{ttl: ttl, pages: 12}: untilTimeout,

		{ttl: ttl, pages: 12, nap: 100 * time.Millisecond}: untilTimeout,
		{ttl: ttl, pages: 4, renews: true}:                 untilTimeout,
	} {
		t.Run(fmt.Sprint(w.pages, " pages, naps of ", w.nap, ", renewed ", w.renews), func(t *testing.T) {
			check(t, sim.Service(), 0, w.run).passes(t, "Margin: "+margin+` or less`)
		})
	}
}

func TestRequestThatIgnoresTheDeadlineOutlastsTheLease(t *testing.T) {
	thorough(t)
	for _, renews := range []bool{false, true} {
		w := pager{ttl: 10 * time.Second, pages: 4, renews: renews}
		check(t, sim.Service(), 0, w.run).fails(t, `entered the critical section "export"`, "!paused")
	}
}

// readsAfterOneCheck checks once that less than 9 s of its key of 10 s have passed. Each of its reads waits up to 4 s.
func readsAfterOneCheck(keys []string) sim.Workload {
	return func(p *sim.Process) {
		locks, data := clientWithTimeout(p, 100*time.Millisecond), clientWithTimeout(p, 4*time.Second)
		if data.Ping(p.Context()).Err() != nil { // the handshake's replies are no part of the work
			return
		}
		sent := p.Clock().Now()
		if !locks.SetNX(p.Context(), "lock", p.Name(), 10*time.Second).Val() || p.Clock().Since(sent) > 9*time.Second {
			return
		}
		defer p.Critical("export")()
		for _, key := range keys {
			if data.Get(p.Context(), key).Err() != redis.Nil {
				return
			}
		}
		clock.Sleep(p.Context(), p.Clock(), 100*time.Millisecond)
	}
}

// The smallest gap is 10 s - 9 s - 4 s = -3 s, but it needs a pause, which brief work need not withstand. Three slow
// reads leave 10 s - 3 * 4 s = -2 s without any pause.
func TestGapThatNeedsAPauseHidesNoOverlap(t *testing.T) {
	thorough(t)
	for _, keys := range [][]string{{"customers", "orders", "prices"}, {"page", "page", "page"}} {
		t.Run(keys[0], func(t *testing.T) {
			check(t, sim.Service().Drift(0), 0, readsAfterOneCheck(keys)).
				fails(t, `entered the critical section "export"`, "!paused")
		})
	}
}

// A beatingJob holds a key of 12 s. It renews every 4 s, gives each renewal 2 s, and stops at the first error.
type beatingJob struct {
	length time.Duration
	pages  bool // it makes a request each second, which waits up to 3 s for its reply
}

func (j beatingJob) run(p *sim.Process) {
	rdb, sent := clientWithTimeout(p, 2*time.Second), p.Clock().Now()
	if !rdb.SetNX(p.Context(), "lock", p.Name(), 12*time.Second).Val() || p.Clock().Since(sent) > 4*time.Second {
		return
	}
	defer p.Critical("job")()
	ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), j.length)
	defer cancel()
	go func() {
		defer cancel()
		for ok := true; ok && clock.Sleep(ctx, p.Clock(), 4*time.Second-p.Clock().Since(sent)) == nil; {
			sent = p.Clock().Now()
			ok = rdb.Eval(ctx, renewsLock, []string{"lock"}, p.Name(), 12_000).Val() == int64(1)
		}
	}()
	for data := clientWithTimeout(p, 3*time.Second); j.pages && clock.Sleep(ctx, p.Clock(), time.Second) == nil; {
		data.Incr(ctx, "pages")
	}
	<-ctx.Done()
}

// The job works for 6 s after its last renewal, however long it is: a job that ends during a pause must not look like a
// later deadline. A request that is sent at the end of those 6 s takes 3 s more.
func TestMarginOfAJobWithAHeartbeat(t *testing.T) {
	thorough(t)
	for job, want := range map[beatingJob]time.Duration{
		{length: 15 * time.Second}:              6 * time.Second,
		{length: 25 * time.Second}:              6 * time.Second,
		{length: 29 * time.Second}:              6 * time.Second,
		{length: 25 * time.Second, pages: true}: 3 * time.Second,
	} {
		m := simtest.Margins(t, sim.Service().Drift(0), job.run)[0]
		if m.Value == nil || (time.Duration(*m.Value)-want).Abs() > 3*time.Millisecond {
			t.Errorf("%+v: got %v, want %v", job, m, want)
		}
	}
}

// A watchedJob trusts its key of 12 s for 10 s, and renews it every 3 s. Its requests wait up to 1.5 s whatever the deadline,
// and it stops at the first error. So a holder that is cut off never gets near its deadline.
type watchedJob struct {
	pages int
	nap   time.Duration
	eager bool // it renews at once, and then every 330 ms with a timeout of as much
}

func (j watchedJob) run(p *sim.Process) {
	client := func(timeout time.Duration) *redis.Client {
		options := simredis.Options(p, "A")
		options.ReadTimeout, options.DialTimeout, options.MaxRetries, options.DialerRetries = timeout, timeout, -1, 1
		rdb := redis.NewClient(options)
		p.Cleanup(func() { rdb.Close() })
		return rdb
	}
	first, period, timeout := 3*time.Second, 3*time.Second, time.Second
	if j.eager {
		first, period, timeout = 0, 330*time.Millisecond, 330*time.Millisecond
	}
	locks, data, sent := client(timeout), client(1500*time.Millisecond), p.Clock().Now()
	if !locks.SetNX(p.Context(), "lock", p.Name(), 12*time.Second).Val() || p.Clock().Since(sent) > 4*time.Second {
		return
	}
	held, lose := context.WithCancel(p.Context())
	defer lose()
	watchdog := p.Clock().AfterFunc(10*time.Second-p.Clock().Since(sent), lose)
	defer watchdog.Stop()
	go func() {
		for wait := first; wait == 0 || clock.Sleep(held, p.Clock(), wait) == nil; wait = period {
			sent := p.Clock().Now()
			if locks.Eval(held, renewsLock, []string{"lock"}, p.Name(), 12_000).Val() == int64(1) && watchdog.Stop() {
				watchdog.Reset(10*time.Second - p.Clock().Since(sent))
			}
		}
	}()
	defer p.Critical("job")()
	for range j.pages {
		if data.Incr(p.Context(), "pages").Err() != nil || clock.Sleep(held, p.Clock(), j.nap) != nil {
			return
		}
	}
}

// The second job renews only when its replies are slow.
func TestMarginOfAJobThatStopsAtAnError(t *testing.T) {
	thorough(t)
	for _, job := range []watchedJob{{pages: 36, nap: 700 * time.Millisecond}, {pages: 12, nap: time.Millisecond}} {
		m := simtest.Margins(t, sim.Service().Drift(0).TTL(12*time.Second), job.run)[0]
		if m.Value == nil || (time.Duration(*m.Value)-500*time.Millisecond).Abs() > 3*time.Millisecond {
			t.Errorf("%+v: got %v, want 500ms", job, m)
		}
	}
}

// The first renewal doesn't move the key's expiry, and the 15 that follow before the deadline are too many to lose one by
// one. A request that is sent at the deadline leaves 12 s - 10 s - 1.5 s.
func TestMarginOfAJobThatRenewsAtOnceAndOften(t *testing.T) {
	thorough(t)
	job := watchedJob{pages: 36, nap: 700 * time.Millisecond, eager: true}
	m := simtest.Margins(t, sim.Service().Drift(0).TTL(12*time.Second), job.run)[0]
	if m.Value == nil || (time.Duration(*m.Value)-500*time.Millisecond).Abs() > 3*time.Millisecond {
		t.Errorf("got %v, want 500ms", m)
	}
}

// renewsAtOnce is a leader like that of Kubernetes. It counts from replies, which can be 5 s late. It trusts its key of 16 s
// for 10 s after the grant, and for 12 s after each renewal. Its first renewal follows the grant at once.
func renewsAtOnce(p *sim.Process) {
	rdb := clientWithTimeout(p, 5*time.Second)
	if !rdb.SetNX(p.Context(), "lock", p.Name(), 16*time.Second).Val() {
		return
	}
	held, lose := context.WithCancel(p.Context())
	watchdog := p.Clock().AfterFunc(10*time.Second, lose)
	defer watchdog.Stop()
	defer p.Critical("leader")()
	go func() {
		for ok := true; ok; ok = clock.Sleep(held, p.Clock(), 2*time.Second) == nil {
			if rdb.Eval(held, renewsLock, []string{"lock"}, p.Name(), 16_000).Val() == int64(1) && watchdog.Stop() {
				watchdog.Reset(12 * time.Second)
			}
		}
	}()
	<-held.Done()
}

// The first renewal doesn't move the key's expiry, and gives the holder less time than a late grant does. It must not be
// taken for a request of the work, because its own reply can be late too: 16 s/1.005 - 12 s/0.995 - 5 s is -1.14 s.
func TestMarginOfARenewalThatFollowsItsGrant(t *testing.T) {
	thorough(t)
	s := search.New(newJudge(t, renewsAtOnce), space.Space(sim.Service()), search.Config{})
	s.Measure(func() bool { return true })
	result{text: s.Coverage.Brief("test")}.hasNoFailedRun(t, `Margin: -1\.1\d+s or less`)
}
