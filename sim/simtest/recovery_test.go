package simtest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// serviceWith returns a scenario of two clients and a server, with a minute of faults and a calm minute.
func serviceWith(faults ...scenario.Fault) scenario.Scenario {
	sc := scenario.Plain(2, 1)
	sc.Until, sc.Faults = seconds(120), faults
	sc.Service = &scenario.Service{Recovery: seconds(60), Shutdown: seconds(10)}
	return sc
}

func seconds(n int) clock.Duration { return clock.Duration(time.Duration(n) * time.Second) }

// A diary collects what the clients of one run have seen, without repeats.
type diary struct {
	mu      sync.Mutex
	entries []string
}

func (d *diary) add(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if entry := fmt.Sprintf(format, args...); len(d.entries) == 0 || d.entries[len(d.entries)-1] != entry {
		d.entries = append(d.entries, entry)
	}
}

func (d *diary) mustBe(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(d.entries, want) {
		t.Errorf("got %q, want %q", d.entries, want)
	}
}

func mustPass(t *testing.T, sc scenario.Scenario, w sim.Workload) {
	t.Helper()
	if o := newJudge(t, w).Try(sc, judge.How{}); o.Failed() {
		t.Fatal(report.Of(o, "", nil))
	}
}

func TestProgramsStartAndEnd(t *testing.T) {
	sc := serviceWith(
		scenario.Fault{Kind: fault.Crash, On: "c1", At: seconds(5), For: seconds(2)},
		scenario.Fault{Kind: fault.Shutdown, On: "c1", At: seconds(20), For: seconds(3)},
	)
	sc.Clients[0].Start = seconds(1)
	var d diary
	mustPass(t, sc, func(p *sim.Process) {
		if p.Name() != "c1" {
			return
		}
		began := p.Clock().Now()
		d.add("start %d", simredis.Client(p, "A").Incr(p.Context(), "starts").Val())
		if p.Sleep(time.Hour); p.Clock().Since(began).Round(time.Second) == 13*time.Second {
			d.add("shut down")
		}
	})
	d.mustBe(t, "start 1", "start 2", "shut down", "start 3")
}

func TestStuckShutdown(t *testing.T) {
	sc := serviceWith(scenario.Fault{Kind: fault.Shutdown, On: "c1", At: seconds(5)})
	stopsIn := func(d time.Duration) sim.Workload {
		return func(p *sim.Process) {
			<-p.Context().Done()
			clockSleep(p, context.Background(), d)
		}
	}
	mustPass(t, sc, stopsIn(9*time.Second))
	reported := oneLine(report.Of(newJudge(t, stopsIn(11*time.Second)).Try(sc, judge.How{Inspect: true}), "here", nil))
	mustMatch(t, reported, `^stuck-shutdown .* c1 was shut down at 5s, and had not returned 10s later.* Waits: .*_test.go:\d+`)
}

func TestServersRefuse(t *testing.T) {
	for kind, want := range map[string][]string{
		fault.Loading:  {"ok ok ok", "LOADING LOADING LOADING", "ok ok ok"},
		fault.ReadOnly: {"ok ok ok", "READONLY ok READONLY", "ok ok ok"},
		fault.OOM:      {"ok ok ok", "OOM ok ok", "ok ok ok"},
	} {
		var d diary
		mustPass(t, serviceWith(scenario.Fault{Kind: kind, On: "A", At: seconds(5), For: seconds(10)}), func(p *sim.Process) {
			c, ctx := simredis.Client(p, "A"), p.Context()
			for n := 0; n < 3 && p.Name() == "c1"; n++ {
				set, exists, del := c.Set(ctx, "k", 1, 0).Err(), c.Exists(ctx, "k").Err(), c.Del(ctx, "k").Err()
				d.add("%s %s %s", firstWord(set), firstWord(exists), firstWord(del))
				p.Sleep(8 * time.Second)
			}
		})
		d.mustBe(t, want...)
	}
}

func firstWord(err error) string {
	if err == nil {
		return "ok"
	}
	return strings.Fields(err.Error())[0]
}

// The error's text is not compared, because a newer go-redis drops the error of the reset, and then reads EOF.
func TestResetEndsABlockedCall(t *testing.T) {
	var d diary
	mustPass(t, serviceWith(scenario.Fault{Kind: fault.Reset, On: "c1", At: seconds(5)}), func(p *sim.Process) {
		if p.Name() == "c1" {
			subscription := simredis.Client(p, "A").Subscribe(p.Context(), "news")
			defer subscription.Close()
			began := p.Clock().Now()
			_, err := subscription.ReceiveMessage(p.Context())
			if err != nil {
				d.add("failed after %v", p.Clock().Since(began).Round(time.Second))
			}
		}
	})
	d.mustBe(t, "failed after 5s")
}

// queue has one job, which a worker takes and then does. If it leases the job, another takes it over after a crash.
func queue(leases bool) sim.Workload {
	return func(p *sim.Process) {
		done := p.Shared("done", func() any { return new(atomic.Bool) }).(*atomic.Bool)
		p.Eventually("the job is done", func() error {
			if !done.Load() {
				return errors.New("it is not")
			}
			return nil
		})
		lease := map[bool]time.Duration{true: 5 * time.Second}[leases]
		for c := simredis.Client(p, "A"); !done.Load() && p.Sleep(time.Second) == nil; {
			if c.SetNX(p.Context(), "job", p.Name(), lease).Val() && p.Sleep(time.Second) == nil {
				done.Store(true)
			}
		}
	}
}

func TestEventually(t *testing.T) {
	machines.Thorough(t)
	s, o := searchedIn(t, sim.Service().Without("shutdown"), queue(false), 0)
	d, reported := reportOf(t, s, o)
	mustMatch(t, reported, `^no-recovery .* "the job is done" did not hold after 55m without faults: it is not\. `+
		`Line: recovery_test.go:\d+ Cause: c\d crashed after its SET(NX)? at recovery_test.go:\d+( from \S+)* Redis: A: "job" .* Waits:`)
	if sc := d.Scenario; len(sc.Clients) < 2 || sc.Service.Recovery < seconds(60) {
		t.Errorf("shrinking left the space: %s", sc.GoString())
	}
	mustMatch(t, oneLine(report.Of(newJudge(t, queue(true)).Try(scenario.Plain(1, 1), judge.How{}), "", nil)), `^p.Eventually.* end: [^:]*$`)
}

func TestEventuallyOutlivesItsMachine(t *testing.T) {
	o := newJudge(t, func(p *sim.Process) {
		if p.Name() == "c1" {
			p.Eventually("x", func() error { return errors.New("never") })
		}
		p.Sleep(time.Hour)
	}).Try(serviceWith(scenario.Fault{Kind: fault.Crash, On: "c1", At: seconds(5)}), judge.How{})
	if o.Violation == nil || o.Violation.Invariant != scenario.NoRecovery || o.Violation.At != int64(seconds(120)) {
		t.Errorf("got %+v", o.Violation)
	}
}

// TestShrinkingStaysInside shrinks a failure that every scenario has, and looks at each scenario that is tried.
func TestShrinkingStaysInside(t *testing.T) {
	sp := sim.Service().Clients(3, 4).Nodes(2, 3).Durable().Recovery(7*time.Second).Latency(time.Millisecond, 2*time.Millisecond).
		Edit(func(sc *sim.Scenario) { sc.Grace = seconds(3) })
	fails := func(p *sim.Process) { p.Eventually("x", func() error { return errors.New("never") }) }
	for seed := range uint64(scenarioCount(8, 200)) {
		j := newJudge(t, fails)
		o := j.Try(space.Generate(space.Space(sp), seed), judge.How{})
		isShrunk := false
		staysInside := func(sc scenario.Scenario) {
			isShrunk = isShrunk || sc.Service.Recovery > seconds(7) // later runs look for a setter that prevents the failure
			if isShrunk {
				return
			}
			forgets := slices.ContainsFunc(sc.Nodes, func(n scenario.Node) bool { return n.Persistence != o.Scenario.Nodes[0].Persistence })
			late := slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return int64(f.At+f.For) > rules.RecoveryFrom(&sc) })
			if len(sc.Clients) < 3 || len(sc.Nodes) < 2 || forgets || late || sc.Service.Recovery != seconds(7) ||
				sc.Until != o.Scenario.Until ||
				sc.Grace != seconds(3) || sc.Network.Request.Delay != o.Scenario.Network.Request.Delay {
				t.Fatalf("seed %d: outside the space:\n%s", seed, sc.GoString())
			}
		}
		j.Watch.BeforeRun = staysInside
		if small, _ := advise.New(j).ShrinkWithin(t.Context(), space.Space(sp), o); len(small.Faults) > 0 {
			t.Errorf("seed %d: faults are left:\n%s", seed, small.GoString())
		}
	}
}

// TestCorrectServicesRecover: a false alarm is as bad as a false pass.
func TestCorrectServicesRecover(t *testing.T) {
	testkit.Thorough(t)
	passes := func(name string, w sim.Workload, opts ...sim.Option) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, o := searchedIn(t, sim.Service(), w, scenarioCount(10, 1000), opts...)
			if o != nil {
				d, report := reportOf(t, s, o)
				t.Fatalf("%s\n%s", report, d.Scenario.GoString())
			}
			if err := errors.Join(s.Control(), s.Coverage.Err(name)); err != nil {
				t.Error(err)
			}
		})
	}
	passes("textbook", textbook{}.work, namedKeys...)
	passes("queue", queue(true))
	passes("update", locked(sharedKey, update))
	passes("fenced update", fencedUpdate(true), correctness...)
	passes("leader", leads(true))
	passes("update beside a monitor", func(p *sim.Process) {
		read := make(chan error)
		go func() { read <- p.Resource("ledger").Read(p.Context()) }()
		<-read
		locked(sharedKey, func(p *sim.Process, ctx context.Context) error {
			return errors.Join(update(p, ctx), book(p, ctx))
		})(p)
	})
	for name, w := range correct {
		// These two don't return when they are shut down, which only older spaces allow.
		stuck := name == "sleeps without a context" || name == "another machine ends the work"
		needsImport := name == "a deadline of package context" && !runtimehook.Enabled() // it mixes the machine's clock with package time
		if !stuck && !needsImport && scenarioCount(0, 1) > 0 {
			passes(name, w, simtest.Control(false))
		}
	}
}

func TestShortKeyDoesNotShortenTheExcuse(t *testing.T) {
	sc := serviceWith(scenario.Fault{Kind: fault.Pause, On: "c1", At: seconds(1), For: seconds(20)})
	sc.Lock.TTL, sc.Clients[1].Start = seconds(2), seconds(11)
	mustPass(t, sc, func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), 10*time.Second)
		defer p.Critical("work")()
		p.Sleep(2 * time.Second) // c1 wakes at 21 s
		p.Sleep(map[string]time.Duration{"c1": 5 * time.Second, "c2": 20 * time.Second}[p.Name()])
	})
}

// neverWakes is a lock whose Acquire waits for good.
type neverWakes struct{ redlock.Locker }

func (neverWakes) Acquire(ctx context.Context, _ string, _ time.Duration) (redlock.Token, error) {
	<-ctx.Done()
	return redlock.Token{}, ctx.Err()
}

func TestAcquireWaitsForAFreeLock(t *testing.T) {
	o := newJudge(t, func(p *sim.Process) { p.Witness(neverWakes{}).Acquire(p.Context(), "k", time.Second) }).Try(serviceWith(), judge.How{Inspect: true})
	mustMatch(t, oneLine(report.Of(o, "here", nil)), `^no-recovery .* has waited for the lock on "k" .* Waits: .*recovery_test.go`)
}

// The server restarts at 60 s, and the run ends at 120 s. The lock leaves the server out for one TTL, or a minute at most.
func TestLockIsNotFreeWhileItWaitsOutARestart(t *testing.T) {
	sc := serviceWith(scenario.Fault{Kind: fault.Crash, On: "A", At: seconds(50), For: seconds(10)})
	sc.Nodes[0].TellsStart = true
	long := newJudge(t, func(p *sim.Process) {
		p.Sleep(65 * time.Second)
		p.Lock().Acquire(p.Context(), "k", 5*time.Minute)
	}).Try(sc, judge.How{Inspect: true})
	if long.Failed() || len(long.Verdict.Leases) > 0 {
		t.Errorf("want a pass in which the lock still waits at the end, got %d leases and %v", len(long.Verdict.Leases), long.Violation)
	}

	stuck := newJudge(t, func(p *sim.Process) {
		p.Witness(neverWakes{}).Acquire(p.Context(), "k", 10*time.Second)
	}).Try(sc, judge.How{Inspect: true})
	mustMatch(t, oneLine(report.Of(stuck, "here", nil)), `^no-recovery .* has waited for the lock on "k"`)
}

func TestFaultsOfAServiceAreShown(t *testing.T) {
	sc := serviceWith(
		scenario.Fault{Kind: fault.Shutdown, On: "c2", At: seconds(3), For: seconds(1)},
		scenario.Fault{Kind: fault.Reset, On: "c2", At: seconds(6)},
		scenario.Fault{Kind: fault.OOM, On: "A", At: seconds(50), For: seconds(1)},
	)
	sc.Aimed = []scenario.Aimed{{Kind: scenario.PauseBefore, On: "c1", Call: "DEL", For: seconds(12)}}
	o := newJudge(t, getThenDelete.work, namedKeys...).Try(sc, judge.How{Inspect: true})
	file := filepath.Join(t.TempDir(), "run.html")
	if err := page.Write(file, o.History, o.Blamed, report.Page(o, "", "", nil)); err != nil {
		t.Fatal(err)
	}
	html, _ := os.ReadFile(file)
	for _, text := range []string{oneLine(report.Trace(o)), string(html)} {
		for _, want := range []string{"c2 was shut down at 3s", "reset at 6s", "OOM", "before its DEL at aim_test.go:"} {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in %.3000s", want, text)
			}
		}
	}
}

func TestLongKeyDoesNotLengthenTheExcuse(t *testing.T) {
	sc := serviceWith(scenario.Fault{Kind: fault.Pause, On: "c1", At: seconds(1), For: seconds(3)})
	sc.Clients[1].Start = seconds(3)
	o := newJudge(t, func(p *sim.Process) {
		c := simredis.Client(p, "A")
		c.SetNX(p.Context(), "cache", p.Name(), 14*time.Second)
		c.SetNX(p.Context(), "lock", p.Name(), 2*time.Second)
		defer p.Critical("work")()
		p.Sleep(8 * time.Second)
	}, simtest.LockKeys("lock")).Try(sc, judge.How{})
	mustMatch(t, oneLine(report.Of(o, "", nil)), `Both were still in it at 6s`)
}

func TestOtherLockDoesNotShortenTheExcuse(t *testing.T) {
	sc := serviceWith(scenario.Fault{Kind: fault.Pause, On: "c1", At: seconds(2), For: seconds(9)})
	sc.Clients[1].Start = seconds(10)
	mustPass(t, sc, func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), p.Name(), time.Second/2, func(context.Context, redlock.Token) error { return nil })
		simredis.Client(p, "A").SetNX(p.Context(), "leader", p.Name(), 9*time.Second) // which is left to expire
		defer p.Critical("work")()
		p.Sleep(3 * time.Second)
		p.Sleep(2 * time.Second)
	})
}

func TestKeyBesideALockIsNoLeftover(t *testing.T) {
	mustPass(t, scenario.Plain(2, 1), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), p.Name(), time.Second, func(context.Context, redlock.Token) error { return nil })
		simredis.Client(p, "A").SetNX(p.Context(), "cache", p.Name(), 10*time.Second)
	})
}
