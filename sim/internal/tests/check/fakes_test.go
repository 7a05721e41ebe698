package check_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// A fakeStore has a lease with a token, and a row.
type fakeStore struct {
	owner   string
	expires time.Time
	token   uint64
	row     int
}

// A fakeClient reaches the store with sim.Call or, if it is direct, in memory.
type fakeClient struct {
	p        *sim.Process
	ttl      time.Duration
	isDirect bool
}

func callStore[T any](c fakeClient, request string, serve func(*fakeStore, time.Time) (T, error)) (T, error) {
	ctx, cancel := clock.WithTimeout(c.p.Context(), c.p.Clock(), c.ttl/5)
	defer cancel()
	store := sim.Shared(c.p, "store", func() *fakeStore { return new(fakeStore) })
	if c.isDirect {
		c.p.Sleep(0) // waits for a turn, so the store needs no mutex
		return serve(store, time.Unix(0, int64(c.p.TrueTime())))
	}
	return sim.Call(ctx, c.p, "A", request, func(now time.Time) (T, error) { return serve(store, now) })
}

// acquire returns a token, or 0. It also renews the caller's own lease.
func (c fakeClient) acquire() uint64 {
	token, _ := callStore(c, "Acquire "+c.p.Name(), func(s *fakeStore, now time.Time) (uint64, error) {
		if s.owner != c.p.Name() && now.Before(s.expires) {
			return 0, nil
		}
		s.owner, s.expires = c.p.Name(), now.Add(c.ttl)
		s.token++
		return s.token, nil
	})
	return token
}

// A fakeLease works for as long as it trusts each lease.
type fakeLease struct {
	ttl, trusted        time.Duration
	fromReply, isDirect bool
}

func (l fakeLease) run(p *sim.Process) {
	c := fakeClient{p, l.ttl, l.isDirect}
	for p.Sleep(l.ttl/10) == nil {
		began := p.Clock().Now()
		if c.acquire() == 0 {
			continue
		}
		if l.fromReply {
			began = p.Clock().Now()
		}
		if left := l.trusted - p.Clock().Since(began); left > 0 {
			stays(left)(p)
			p.Sleep(l.ttl / 2)
		}
	}
}

var (
	tenSecondSpace = sim.Service().TTL(10 * time.Second)
	goodFakeLease  = fakeLease{ttl: 10 * time.Second, trusted: 9 * time.Second}
)

func TestCheckFindsALateReplyOfAFake(t *testing.T) {
	thorough(t)
	buggy := goodFakeLease
	buggy.fromReply = true
	check(t, tenSecondSpace, 0, buggy.run).fails(t, "clients c1, c2; a fake on A", `Cause: .*c\d's Acquire at fakes_test.go:\d+`,
		`Calls: c\d to A at \S+ Acquire c\d → 1 \(fakes_test.go`, "!(?i)redis", "!CALL")
	check(t, tenSecondSpace, 20, goodFakeLease.run).passes(t, `\d+ fake calls`, "!(?i)redis", "!CALL", "!Warning",
		"!faults were scaled")
}

func TestMarginOfALeaseInAFake(t *testing.T) {
	testkit.Thorough(t)
	lifetimes := rapid.SampledFrom([]time.Duration{2 * time.Second, 10 * time.Second, time.Minute})
	for seed := range 4 {
		ttl := lifetimes.Example(seed)
		trusted := ttl / 100 * time.Duration(rapid.IntRange(70, 95).Example(seed))
		ppm := int64(100 * rapid.IntRange(1, 200).Example(seed))
		space := sim.Service().TTL(ttl).Drift(clock.Drift(ppm) * clock.PPM)

		expires := float64(ttl) / (1 + float64(ppm)/1e6)
		stops := float64(trusted) / (1 - float64(ppm)/1e6)
		want := time.Duration(expires - stops)
		got := simtest.Margins(t, space, fakeLease{ttl: ttl, trusted: trusted}.run)
		if len(got) != 1 || got[0].Value == nil || (time.Duration(*got[0].Value)-want).Abs() > 3*time.Millisecond {
			t.Errorf("%v of %v at %d ppm: got %v, want %v", trusted, ttl, ppm, got, want)
		}
	}
}

// paysInFake tries until a charge has a reply.
func paysInFake(isIdempotent bool) sim.Workload {
	return func(p *sim.Process) {
		c := fakeClient{p: p, ttl: 10 * time.Second}
		for p.Sleep(time.Second) == nil {
			charges, err := callStore(c, "Charge order-7", func(s *fakeStore, _ time.Time) (int, error) {
				if s.row == 0 || !isIdempotent {
					s.row++
				}
				return s.row, nil
			})
			if charges > 1 {
				p.Fatalf("the order was charged twice")
			}
			if err == nil {
				return
			}
		}
	}
}

func TestCheckFindsARetryOfAFake(t *testing.T) {
	space := tenSecondSpace.Clients(1, 1).Without("restart").Without("pause")
	check(t, space, 0, paysInFake(false)).fails(t, `Cause: the reply to c1's Charge at .* got lost`,
		`Errors: c1's Charge .* failed`, "!(?i)redis")
	check(t, space, 20, paysInFake(true)).passes(t, "!no-evidence")
}

// addsToRow reads a row in a fake, and writes it back under a lock. The fake reports both to a resource, which refuses an old
// token. So only code that presents its token is correct.
func addsToRow(lock func(c fakeClient, work func(token uint64)), isFenced bool) sim.Workload {
	return func(p *sim.Process) {
		c, row := fakeClient{p: p, ttl: 10 * time.Second}, p.Resource("row")
		for round := 0; round < 3 && p.Sleep(3*time.Second) == nil; round++ {
			lock(c, func(token uint64) {
				if !isFenced {
					token = 0
				}
				n, err := callStore(c, "Get", func(s *fakeStore, _ time.Time) (int, error) {
					return s.row, row.ReadFenced(p.Context(), token)
				})
				if err != nil {
					return
				}
				callStore(c, fmt.Sprint("Put ", n+1), func(s *fakeStore, _ time.Time) (bool, error) {
					if err := row.WriteFenced(p.Context(), token); err != nil {
						return false, err
					}
					s.row = n + 1
					return true, nil
				})
			})
		}
	}
}

func underRedlock(c fakeClient, work func(uint64)) {
	redlock.Do(c.p.Context(), c.p.Lock(redlock.WithFencing()), "k", c.ttl, func(_ context.Context, token redlock.Token) error {
		fence, _ := token.Fence()
		work(fence)
		return nil
	})
}

func underFakeLease(c fakeClient, work func(uint64)) {
	if token := c.acquire(); token != 0 {
		work(token)
		c.p.Sleep(c.ttl)
	}
}

func TestResourceInAFakeSeesALateWrite(t *testing.T) {
	space := tenSecondSpace.Durable().Without("pause")
	for name, lock := range map[string]func(fakeClient, func(uint64)){"redlock": underRedlock, "fake": underFakeLease} {
		t.Run(name, func(t *testing.T) {
			thorough(t)
			check(t, space, 0, addsToRow(lock, false)).fails(t, "which lost the write of", `Put at .* arrived \S+ late`)
			check(t, tenSecondSpace.Durable(), 20, addsToRow(lock, true), simtest.ForCorrectness(), simtest.Control(false)).
				passes(t, "refused stale write")
		})
	}
}

// writesInTime reads and writes the row until shortly before its lease ends.
func writesInTime(p *sim.Process) {
	c, row := fakeClient{p: p, ttl: 10 * time.Second}, p.Resource("row")
	use := func(ctx context.Context, request string, report func(context.Context) error) error {
		_, err := sim.Call(ctx, p, "A", request, func(time.Time) (bool, error) { return true, report(ctx) })
		return err
	}
	for p.Sleep(time.Second) == nil {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 8*time.Second)
		if c.acquire() != 0 {
			leave := p.Critical("work")
			for use(ctx, "Get", row.Read) == nil && use(ctx, "Put", row.Write) == nil {
				clock.Sleep(ctx, p.Clock(), 3*time.Second)
			}
			leave()
			p.Sleep(4 * time.Second)
		}
		cancel()
	}
}

func TestOnlyForCorrectnessPausesBeforeAWriteInAFake(t *testing.T) {
	thorough(t)
	prompt := tenSecondSpace.Drift(500*clock.PPM).Latency(time.Millisecond, 10*time.Millisecond).Without("message").Without("slow")
	check(t, prompt, 20, writesInTime).passes(t, `Margin: 1\.9\d+s`)

	unmarked := addsToRow(underFakeLease, false)
	check(t, prompt.Without("pause"), 0, unmarked, simtest.ForCorrectness()).
		fails(t, `paused for \S+ before its Put`, "Try: fence the writes", `called at \S+ Put \d → true [^→]*← then the check failed`)
	check(t, prompt.Without("pause"), 0, unmarked, simtest.MinMargin(time.Second)).isRejected(t, "inside sim.Call has no margin")
}

// Two goroutines of one process read, and then both write.
func TestResourceInAFakeTellsGoroutinesApart(t *testing.T) {
	withoutLock := func(_ fakeClient, work func(uint64)) { work(0) }
	both := first(func(p *sim.Process) {
		go addsToRow(withoutLock, false)(p)
		addsToRow(withoutLock, false)(p)
	})
	if o := newJudge(t, both).Try(service(), judge.How{}); !violates(o, scenario.LostUpdate) || o.At() > int64(4*time.Second) {
		t.Errorf("want a lost update in the first round, got %s", report.Of(o, "here", nil))
	}
}

// publishes writes the token of each lease without a condition, so a late write makes the row go back.
func publishes(p *sim.Process) {
	c := fakeClient{p: p, ttl: time.Minute}
	for p.Sleep(time.Second) == nil {
		if token := c.acquire(); token != 0 {
			callStore(c, "Put", func(s *fakeStore, _ time.Time) (bool, error) {
				if int(token) < s.row {
					p.Fatalf("the row went back")
				}
				s.row = int(token)
				return true, nil
			})
			p.Sleep(2 * time.Minute)
		}
	}
}

func TestPassWithAFakeAsksForItsTTL(t *testing.T) {
	thorough(t)
	check(t, sim.Service(), 20, publishes).passes(t, "faults were scaled to a TTL of 10s.* TTL on the space")
	check(t, sim.Service().TTL(time.Minute), 20, publishes).fails(t, "the row went back")
}

// The search takes the TTL from the script's key, so the pass must not call that TTL the default.
func TestPassWithAFakeNamesTheTTLOfAScript(t *testing.T) {
	thorough(t)
	const acquire = `return redis.call("MSETNX", KEYS[1], ARGV[1]) == 1 and redis.call("PEXPIRE", KEYS[1], 30000) or 0`
	check(t, sim.Service(), 20, func(p *sim.Process) {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 25*time.Second)
		defer cancel()
		granted, _ := timelyClient(p).Eval(ctx, acquire, []string{"lock"}, p.Name()).Bool()
		if !granted || ctx.Err() != nil {
			return
		}
		defer p.Critical("work")()
		sim.Call(ctx, p, "A", "Query", func(time.Time) (bool, error) { return true, nil })
	}).passes(t, "faults were scaled to a TTL of 30s")
}

func TestFakeInMemoryIsSentToCall(t *testing.T) {
	machines.Thorough(t)
	const first = `No client has sent any request, [^.]*\. If it uses a fake in memory, call that with sim.Call`
	direct := goodFakeLease
	direct.isDirect = true
	check(t, tenSecondSpace, 20, direct.run).isRejected(t, `is inconclusive\. `+first)
	check(t, tenSecondSpace, 20, direct.run, simtest.Control(false)).isRejected(t, `Warning: `+first+`.*\[no-margin`)
	check(t, tenSecondSpace, 20, func(p *sim.Process) { p.Sleep(time.Second) }).isRejected(t, `Warning: `+first+`.*\[no-evidence`)

	besideRedis := func(p *sim.Process) {
		simredis.Client(p, "A").Incr(p.Context(), "starts")
		direct.run(p)
	}
	check(t, tenSecondSpace, 20, besideRedis).isRejected(t, "is inconclusive", "!sim.Call")
}

func TestFakeThatOnlyFailsShowsNothing(t *testing.T) {
	refused := func(p *sim.Process) {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Hour) // a silence outlasts the run, and is no hang
		defer cancel()
		sim.Call(ctx, p, "A", "Get", func(time.Time) (int, error) { return 0, errors.New("no such table") })
	}
	check(t, tenSecondSpace, 20, refused).isRejected(t, "the fake on A, but got only errors.* no such table", "!(?i)redis")
	check(t, tenSecondSpace, 20, refused, simtest.AllowErrors("the fake on A")).passes(t)
}

func TestReportsOfAFakeNameNoRedis(t *testing.T) {
	waits := first(func(p *sim.Process) {
		p.Sleep(time.Second)
		_, err := sim.Call(p.Context(), p, "A", "Get key", func(time.Time) (int, error) { return 7, nil })
		p.Sleep(2 * time.Second)
		p.Fatalf("it got %v", err)
	})
	unavailable, failover := service(), service(scenario.Fault{Kind: fault.Failover, On: "A", At: 2 * second, By: 2 * second})
	unavailable.Aimed = []scenario.Aimed{{Kind: fault.ErrorReply, On: "c1", Call: fault.AtFake, For: second}}
	for want, sc := range map[string]scenario.Scenario{
		"unavailable": unavailable, "7": failover, "7 ": scenario.Plain(2, 3),
	} {
		o := newJudge(t, waits).Try(sc, judge.How{})
		says(t, report.Of(o, "here", nil), "a fake on A", "Get key → "+want, "!(?i)redis", "!Lost:")
		if len(sc.Faults) > 0 {
			says(t, report.Of(o, "here", nil), "The fake on A has kept its state")
		}
		for _, s := range o.History.Injections {
			says(t, s.Says(), `c1's Get at fakes_test.go:.* got an error`, "!(?i)redis")
		}
		var html strings.Builder
		if err := page.HTML(&html, o.History, o.Blamed, report.Page(o, "", "", nil)); err != nil {
			t.Fatal(err)
		}
		says(t, html.String(), "Get key", `fakes_test.go:\d+`, "!Redis", "!>CALL")
	}
}

func TestCheckInsideAFakeMarksItsOwnCall(t *testing.T) {
	updates := func(p *sim.Process) {
		c := fakeClient{p: p, ttl: 10 * time.Second}
		callStore(c, "Get key", func(*fakeStore, time.Time) (int, error) { return 7, nil })
		callStore(c, "Put key", func(*fakeStore, time.Time) (int, error) {
			p.Fatalf("the row has changed")
			return 0, nil
		})
	}
	slow := scenario.Plain(1, 1)
	slow.Network.Request.Delay.Min = second / 10
	for _, sc := range []scenario.Scenario{scenario.Plain(1, 1), slow} {
		got := report.Of(newJudge(t, updates).Try(sc, judge.How{}), "here", nil)
		_, put, _ := strings.Cut(got, "Put key")
		if strings.Count(got, "←") != 1 || !strings.Contains(put, "←") {
			t.Errorf("the mark is not on Put:\n%s", got)
		}
	}
}

func TestSilentCallOfAFakeNeedsADeadline(t *testing.T) {
	thorough(t)
	polls := func(p *sim.Process) {
		for p.Sleep(5*time.Second) == nil {
			sim.Call(p.Context(), p, "A", "Get", func(time.Time) (int, error) { return 1, nil })
		}
	}
	r := check(t, tenSecondSpace.Clients(1, 1), 20, polls)
	says(t, r.text, "stuck-call", "reply to its Get at", "give the fake the same", "!(?i)redis")
}
