package check_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// These tests are about a user's own Redlock, which reports its leases with p.Holds.

const (
	heldTTL      = 4 * time.Second
	heldValidity = heldTTL - heldTTL/100 - 2*time.Millisecond

	heldGuard   = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end `
	heldExtend  = heldGuard + `return redis.call("PEXPIRE", KEYS[1], ARGV[2])`
	heldRelease = heldGuard + `return redis.call("DEL", KEYS[1])`
)

// A redlockShape is one way to write a correct Redlock.
type redlockShape struct{ atOnce, stopsAtQuorum, oneValue bool }

type redlockVote func(context.Context, *redis.Client) bool

// round asks the servers, and returns the deadline if a majority has agreed in time.
func (s redlockShape) round(p *sim.Process, servers []*redis.Client, vote redlockVote) (deadline time.Time, ok bool) {
	deadline = p.Clock().Now().Add(heldValidity)
	answers := make(chan bool, len(servers))
	ask := func(server *redis.Client) {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), heldTTL/10)
		defer cancel()
		answers <- vote(ctx, server)
	}
	for _, server := range servers {
		if s.atOnce {
			go ask(server)
		}
	}
	missing := len(servers)/2 + 1
	for _, server := range servers {
		if !s.atOnce {
			ask(server)
		}
		if <-answers {
			missing--
		}
		if missing == 0 && s.stopsAtQuorum {
			break
		}
	}
	return deadline, missing <= 0 && p.Clock().Now().Before(deadline)
}

// work tries four times to take the lock, extend it and hold it to its deadline.
func (s redlockShape) work(p *sim.Process) {
	servers := simredis.Clients(p)
	program := fmt.Sprint(p.Name(), "-", p.TrueTime())
	for attempt := 0; attempt < 4 && p.Context().Err() == nil; attempt++ {
		owner := program
		if !s.oneValue {
			owner += fmt.Sprint("-", attempt)
		}
		set := func(ctx context.Context, server *redis.Client) bool {
			return server.SetNX(ctx, "k", owner, heldTTL).Val()
		}
		run := func(script string) redlockVote {
			return func(ctx context.Context, server *redis.Client) bool {
				return server.Eval(ctx, script, []string{"k"}, owner, heldTTL.Milliseconds()).Val() == int64(1)
			}
		}
		if deadline, ok := s.round(p, servers, set); ok {
			p.Holds("k", deadline)
			p.Sleep(heldTTL / 2)
			if next, ok := s.round(p, servers, run(heldExtend)); ok && p.Clock().Now().Before(deadline) {
				deadline = next
				p.Holds("k", deadline)
			}
			p.Sleep(p.Clock().Until(deadline))
		}
		if attempt%2 == 1 { // a lease that has run out needs no Drops
			p.Drops("k")
		}
		if !s.oneValue { // with one value, a late release would delete the key of a later attempt
			s.round(p, servers, run(heldRelease))
		}
		p.Sleep(time.Duration(p.Rand("backoff", 3000)) * time.Millisecond)
	}
}

// For a long search, add -rapid.checks=5000.
func TestCorrectRedlocksWithHolds(t *testing.T) {
	testkit.Thorough(t)
	scenarios := simtest.Scenarios(sim.Service().Nodes(3, 5).TTL(heldTTL))
	for n := range 8 {
		shape := redlockShape{atOnce: n&1 != 0, stopsAtQuorum: n&2 != 0, oneValue: n&4 != 0}
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Logf("%+v", shape)
			rapid.Check(t, func(rt *rapid.T) { simtest.Run(t, rt, scenarios.Draw(rt, "scenario"), shape.work) })
		})
	}
}

func TestHoldsPassesCheck(t *testing.T) {
	thorough(t)
	shape := redlockShape{atOnce: true, stopsAtQuorum: true}
	check(t, sim.Service().Nodes(3, 3).TTL(heldTTL), 20, shape.work).passes(t, "!Warning", "!mark the work")
}

// setOn sets a key on some servers, such as "AB", and returns the deadline of a correct lock.
func setOn(p *sim.Process, servers, key, owner string) time.Time {
	deadline := p.Clock().Now().Add(heldValidity)
	for _, server := range servers {
		simredis.Client(p, string(server)).SetNX(p.Context(), key, owner, heldTTL)
	}
	return deadline
}

// evalOn is setOn for a script on the key "k" of the owner "me".
func evalOn(p *sim.Process, servers, script string, ttl time.Duration) time.Time {
	deadline := p.Clock().Now().Add(heldValidity)
	for _, server := range servers {
		simredis.Client(p, string(server)).Eval(p.Context(), script, []string{"k"}, "me", ttl.Milliseconds())
	}
	return deadline
}

func TestHoldsFindsItsLease(t *testing.T) {
	t.Parallel()
	const recreate = `return redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2])`
	for _, c := range []struct {
		name       string
		afterGrant sim.Workload
		want       string // the leases and the violated invariants
	}{
		{"a late SET of another attempt", func(p *sim.Process) {
			deadline := evalOn(p, "AB", heldExtend, heldTTL)
			setOn(p, "C", "k", "abandoned")
			p.Holds("k", deadline)
		}, "[k=me] []"},
		{"a minority after an expired majority", func(p *sim.Process) {
			p.Sleep(2 * heldTTL)
			p.Holds("k", setOn(p, "C", "k", "next"))
		}, "[k=me k=next] [trusted-too-long]"},
		{"the same value in a second lease", func(p *sim.Process) {
			p.Sleep(2 * heldTTL)
			p.Holds("k", setOn(p, "BC", "k", "me"))
		}, "[k=me k=me] []"},
		{"an extension that sets expired keys", func(p *sim.Process) {
			p.Sleep(2 * heldTTL)
			p.Holds("k", evalOn(p, "BC", recreate, heldTTL))
		}, "[k=me k=me] []"},
		{"the same value in another key", func(p *sim.Process) {
			p.Holds("other", setOn(p, "AB", "other", "me"))
			p.Drops("other")
			p.Holds("k", evalOn(p, "AB", heldExtend, heldTTL))
		}, "[k=me other=me] []"},
	} {
		v := newJudge(t, func(p *sim.Process) {
			p.Holds("k", setOn(p, "AB", "k", "me"))
			c.afterGrant(p)
			p.Sleep(heldTTL)
		}).Try(scenario.Plain(1, 3), judge.How{}).Verdict
		var leases []string
		for _, l := range v.Leases {
			leases = append(leases, l.Key+"="+l.Owner)
		}
		if got := fmt.Sprint(leases, v.Broken()); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// Without machines, a timeout ends during a pause. The lock then finds its lease valid, and only Holds waits.
func TestHoldsDuringAPause(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 3)
	sc.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: second, For: 10 * second}}
	o := newJudge(t, func(p *sim.Process) {
		deadline := setOn(p, "AB", "k", "me")
		time.Sleep(2 * time.Second)
		if p.Clock().Now().Before(deadline) {
			p.Holds("k", deadline)
		}
	}).Try(sc, judge.How{})
	if o.Failed() {
		t.Error(report.Of(o, "here", nil))
	}
}

// extendsBy takes the lock, and after a second extends it with some TTL.
func extendsBy(ttl time.Duration) sim.Workload {
	return func(p *sim.Process) {
		p.Holds("k", setOn(p, "ABC", "k", "me"))
		p.Sleep(time.Second)
		p.Holds("k", evalOn(p, "ABC", heldExtend, ttl))
		p.Sleep(2 * heldTTL)
	}
}

func TestReportOfOwnRedlock(t *testing.T) {
	t.Parallel()
	explained := func(sc sim.Scenario, w sim.Workload) result {
		j := newJudge(t, w)
		o := j.Try(sc, judge.How{Inspect: true})
		return result{failed: o.Failed(), text: report.Of(o, "here", advise.New(j).Explain(o))}
	}
	sc := scenario.Plain(1, 3)
	sc.Network = network.Config{}
	explained(sc, extendsBy(3*time.Second)).fails(t, "!drift factor",
		"c1's request to B at 1s set a TTL of 3s. By c1's own clock, the lock was valid for 3.958s from then")

	sc.Clients[0].Clock.Rate = clock.Ratio(98, 100)
	for _, sc.Lock.Factor = range []string{"0.01", "0.1"} { // the code uses neither
		explained(sc, extendsBy(heldTTL)).fails(t, "TTL 4s Broken:", "Try: a drift factor of 0.04 in your lock", "!redlock", "!buffer")
	}

	o := newJudge(t, extendsBy(heldTTL)).Try(sc, judge.How{Inspect: true})
	var html strings.Builder
	if err := page.HTML(&html, o.History, o.Verdict, page.Options{}); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(html.String(), `"allowance":42000000`); n != 2 {
		t.Errorf("the page has the lock's allowance for %d terms, want the grant and the extension", n)
	}
}

func TestTraceShowsEachDifferentVote(t *testing.T) {
	t.Parallel()
	_, trace := reportOf(t, scenario.Plain(1, 6), func(p *sim.Process) {
		p.Holds("k", setOn(p, "B", "k", "first"))
		setOn(p, "ABCDEF", "k", "second")
		p.Fatalf("the end")
	})
	trace.fails(t, `c1 to B: [^#]* nil [^#]*#\S+ \S+ c1 to C: [^#]* OK [^#]*#\S+ \S+ c1 to D: [^#]* OK`, "!repeated")

	// C refuses as A did, and changes no key. The trace shows C's vote only because B's grant lies between the two.
	_, trace = reportOf(t, scenario.Plain(1, 6), func(p *sim.Process) {
		p.Holds("k", setOn(p, "ACDEF", "k", "first"))
		setOn(p, "ABCDEF", "k", "second")
		p.Fatalf("the end")
	})
	trace.fails(t, `c1 to A: [^#]* nil [^#]*#\S+ \S+ c1 to B: [^#]* OK [^#]*#\S+ \S+ c1 to C: [^#]* nil`)
}

func TestPauseBeforeSection(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		noticesPauses bool
		enters, stays time.Duration // c1, which is paused from 2 s to 4 s
		isViolated    bool
	}{
		{false, 3 * time.Second, time.Second, false},
		{true, 3 * time.Second, time.Second, true},
		{true, 3 * time.Second, 0, false},
		{true, time.Second, 5 * time.Second, false},
	} {
		sc := service(scenario.Fault{Kind: "pause", On: "c1", At: 2 * second, For: 2 * second})
		sc.Service.NoticesPauses = c.noticesPauses
		sc.Clients[1].Start = 3 * second
		saved, err := scenario.Parse("saved", sc.AppendJSON(nil))
		if err != nil {
			t.Fatal(err)
		}
		o := newJudge(t, func(p *sim.Process) {
			if p.Client() == "c2" {
				stays(5 * time.Second)(p)
				return
			}
			p.Sleep(c.enters)
			stays(c.stays)(p)
		}).Try(saved, judge.How{})
		if violates(o, scenario.TwoHolders) != c.isViolated {
			t.Errorf("%+v: got %v", c, o.Verdict.Err())
		}
	}
}

func TestOuterBubbleIsRefused(t *testing.T) {
	thorough(t)
	const refusal = "simtest cannot run inside a synctest bubble"
	child.Fails(t, func() {
		t.Run("Check", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { simtest.Check(t, sim.Service(), stays(time.Second)) })
		})
		t.Run("Run", func(t *testing.T) {
			rapid.Check(t, func(rt *rapid.T) {
				rapid.SyncTest(rt, func(rt *rapid.T) { simtest.Run(t, rt, service(), stays(time.Second)) })
			})
		})
	}, "/Check .*"+refusal+".*/Run .*"+refusal, "!fatal error")
}

func TestHoldsReplacesTheLastBelief(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		at, until time.Duration // of the second call. The first is at 0s, until 4s
		want      string        // the leases
	}{
		"an extension":                {time.Second, 5 * time.Second, "[0s-5s]"},
		"an earlier deadline":         {time.Second, 2 * time.Second, "[0s-1s 1s-2s]"},
		"a deadline that has passed":  {2 * time.Second, time.Second, "[0s-2s]"},
		"a call after the lease":      {5 * time.Second, 6 * time.Second, "[0s-4s 5s-6s]"},
		"a grant that comes too late": {6 * time.Second, 5 * time.Second, "[0s-4s]"},
	} {
		o := inspected(t, scenario.Plain(1, 0), func(p *sim.Process) {
			start := p.Clock().Now()
			p.Holds("k", start.Add(4*time.Second))
			p.Fence("k", 7)
			p.Sleep(c.at)
			p.Holds("k", start.Add(c.until))
			p.Fence("k", 7)
			p.Sleep(10 * time.Second)
		})
		var leases []string
		for _, l := range o.Verdict.Leases {
			leases = append(leases, fmt.Sprintf("%v-%v", time.Duration(l.Granted), time.Duration(l.TrustEnds)))
		}
		if got := fmt.Sprint(leases); got != c.want || o.Failed() {
			t.Errorf("%s: got %s, want %s; %v", name, got, c.want, o.Verdict.Err())
		}
	}
}

// Holds alone doesn't flag the work, but a critical section does.
func TestWorkAfterALateGrantNeedsCritical(t *testing.T) {
	t.Parallel()
	worksLate := func(isMarked bool) sim.Workload {
		return func(p *sim.Process) {
			deadline := p.Clock().Now().Add(time.Second)
			p.Promises("k", "c1", deadline)
			if p.Sleep(2 * time.Second); p.Client() != "c1" {
				return
			}
			if p.Holds("k", deadline); isMarked {
				defer p.Critical("k")()
			}
			p.Sleep(time.Second)
		}
	}
	if o := inspected(t, scenario.Plain(3, 0), worksLate(false)); o.Failed() {
		t.Error(o.Verdict.Err())
	}
	explained(t, scenario.Plain(3, 0), worksLate(true)).fails(t, "trusted-too-long", "1 of 3 voters backed c1")
}
