package check_test

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// promisedClocks are the settings of a space's clocks. A duration of 0 is not set.
type promisedClocks struct {
	drift          clock.Drift // 0: as much as a drift factor of 0.01 covers
	skew, blackout time.Duration
	step           *time.Duration
	suspends       bool
}

func (c promisedClocks) applyTo(sp sim.Space) sim.Space {
	if c.drift > 0 {
		sp = sp.Drift(c.drift)
	}
	if c.step != nil {
		sp = sp.Step(*c.step)
	}
	if c.blackout > 0 {
		sp = sp.Blackout(c.blackout)
	}
	if c.skew > 0 {
		sp = sp.Skew(c.skew)
	}
	if c.suspends {
		sp = sp.With("suspend")
	}
	return sp
}

// neededBy is the formula of docs/peers.md, and shares no code with the simulator.
func (c promisedClocks) neededBy(l votedLease) time.Duration {
	lease, d, jump := l.length.Seconds(), float64(c.drift)/1e9, 0.0
	if c.drift == 0 {
		d = 0.01 / 1.99
	}
	switch {
	case l.by != byFake:
	case c.step != nil:
		jump = (*c.step + c.blackout).Seconds()
	default: // drift and steps together take 1% of the lease
		jump = max(0, lease-0.99*lease*(1+d)/(1-d))
	}
	promised := (lease - jump) / (1 + d) // in true time
	if c.skew > 0 {
		promised = max(promised, lease-c.skew.Seconds())
	}
	trusted := (promised - c.blackout.Seconds()) * (1 - d) // on the holder's clock
	if c.skew > 0 {
		trusted = max(trusted, promised-c.skew.Seconds())
	}
	return time.Duration((lease - trusted) * 1e9)
}

// drawPromisedClocks draws clocks that take less than half of a lease.
func drawPromisedClocks(rt *rapid.T, lease time.Duration) (c promisedClocks) {
	sometimes := func(label string, least, most time.Duration) time.Duration {
		if !rapid.Bool().Draw(rt, "has "+label) {
			return 0
		}
		return time.Duration(rapid.Int64Range(least.Milliseconds(), most.Milliseconds()).Draw(rt, label)) * time.Millisecond
	}
	c.suspends = rapid.Bool().Draw(rt, "suspends")
	var sudden time.Duration
	if isSet := rapid.IntRange(0, 4).Draw(rt, "has drift") > 0; isSet {
		ppm := rapid.SampledFrom([]int{100, 1000, 10_000}).Draw(rt, "ppm") * rapid.IntRange(1, 10).Draw(rt, "times")
		c.drift = clock.Drift(ppm) * clock.PPM
		c.blackout = sometimes("blackout", 10*time.Millisecond, lease/10)
		if step := sometimes("step", 0, lease/20); step+c.blackout > 0 || rapid.Bool().Draw(rt, "no steps") {
			c.step, sudden = &step, step+c.blackout
		}
	}
	c.skew = sometimes("skew", sudden+5*time.Millisecond, sudden+lease/20)
	return c
}

var advisedAllowance = regexp.MustCompile(`stop at least (\S+) earlier`)

func allowanceIn(t rapid.TB, text string) time.Duration {
	t.Helper()
	match := advisedAllowance.FindStringSubmatch(strings.Join(strings.Fields(text), " "))
	if match == nil {
		t.Fatalf("no allowance is advised: %s", text)
	}
	allowance, err := time.ParseDuration(match[1])
	if err != nil {
		t.Fatal(err)
	}
	return allowance
}

// aimAtPromises makes the aimed search until it has measured the lease. It returns the first failure, or else the margin.
func aimAtPromises(s *search.Search) (*outcome.Outcome, *searchplan.Margin) {
	failure := searchtest.AimWhile(s, func() bool { return s.Coverage.Plan.Least(searchplan.Measured) == nil })
	return failure, s.Coverage.Plan.Least(searchplan.Measured)
}

// promisesAreExact checks generated leases whose allowance is from 1 ms to 5 ms too small, and as much too large.
func promisesAreExact(t *testing.T, kinds ...voterKind) {
	testkit.FixSeed(t)
	if !testkit.IsLong() {
		testkit.SetFlag(t, "rapid.checks", strconv.Itoa(15*len(kinds)))
	}
	rapid.Check(t, func(rt *rapid.T) {
		l := votedLease{
			by:        rapid.SampledFrom(kinds).Draw(rt, "kind of voter"),
			length:    time.Duration(rapid.IntRange(10, 600).Draw(rt, "lease")) * 100 * time.Millisecond,
			usesHolds: rapid.Bool().Draw(rt, "uses Holds"),
		}
		clients := 1
		if l.by == byPeers {
			clients = rapid.IntRange(3, 7).Draw(rt, "voters") // of two, a rival would need the holder's own vote
		}
		clocks := drawPromisedClocks(rt, l.length)
		short := l.space(clients).ShutdownGrace(l.length).Recovery(3 * l.length) // runs would otherwise last minutes
		sp, needed := clocks.applyTo(short), clocks.neededBy(l)
		off := time.Duration(rapid.IntRange(1000, 5000).Draw(rt, "off in µs")) * time.Microsecond

		l.allowance = needed - off
		s := newSearch(t, sp, l.work, l.options()...)
		failure, _ := aimAtPromises(s)
		if failure == nil || !violates(failure, scenario.TrustedTooLong) {
			rt.Fatalf("%v is needed, and %v was not found to be too little", needed, l.allowance)
		}
		if l.allowance >= 0 { // any other holder is told to stay within its lease
			advised := l.allowance + allowanceIn(rt, report.Of(failure, "here", advise.OfSearch(s).Explain(failure)))
			if extra := (advised - needed).Round(time.Microsecond); extra < 0 || extra > time.Millisecond {
				rt.Fatalf("%v is needed, but %v is advised", needed, advised)
			}
		}

		l.allowance = needed + off
		s = newSearch(t, sp, l.work, l.options()...)
		failure, margin := aimAtPromises(s)
		for seed := uint64(0); seed < 3 && failure == nil; seed++ {
			failure = s.Seed(seed)
		}
		if failure != nil {
			rt.Fatalf("%v is needed, but %v has failed: %s", needed, l.allowance, diagnose(t, s, failure).text)
		}
		lacksSteps := l.by == byFake && clocks.step == nil // the margin includes only the steps that the test has set
		if margin == nil || !lacksSteps && (margin.Rounded()-off).Abs() > time.Millisecond {
			rt.Fatalf("the margin should be %v: %s", off, summary(s))
		}
	})
}

func TestPromisesAreExact(t *testing.T) {
	testkit.Thorough(t)
	promisesAreExact(t, byPeers, byFake)
}

func TestPromisesOfHostAreExact(t *testing.T) {
	onMachines(t)
	promisesAreExact(t, byHost)
}

// fourSeconds returns a lease of 4 s. At ±1100 ppm, it needs an allowance of 8.79 ms.
func fourSeconds(by voterKind, allowance time.Duration) votedLease {
	return votedLease{by: by, length: 4 * time.Second, allowance: allowance}
}

func TestPromisesFindMissingAllowance(t *testing.T) {
	l := fourSeconds(byPeers, 8*time.Millisecond)
	s := newSearch(t, l.space(3).Drift(1100*clock.PPM), l.work)
	failure, _ := aimAtPromises(s)
	if failure == nil {
		t.Fatal("no run has failed")
	}
	says(t, report.Of(failure, "here", advise.OfSearch(s).Explain(failure)),
		"trusted-too-long", `when a promise of c\d ran out`, `Prevent: stop at least (79\d|80\d)µs earlier`)
}

// A property makes no aimed search, so it depends on the rerun of each random scenario.
func TestRandomScenariosFindSmallShortfall(t *testing.T) {
	for name, c := range map[string]struct {
		by     voterKind
		clocks promisedClocks
	}{
		"default":           {byPeers, promisedClocks{}},
		"skew":              {byPeers, promisedClocks{drift: 10 * clock.Percent, skew: 100 * time.Millisecond}},
		"blackout":          {byPeers, promisedClocks{drift: clock.Percent, blackout: 500 * time.Millisecond}},
		"steps of a server": {byFake, promisedClocks{drift: 1100 * clock.PPM}},
	} {
		t.Run(name, func(t *testing.T) {
			thorough(t)
			l := fourSeconds(c.by, 0)
			needed := c.clocks.neededBy(l)
			l.allowance = needed - 2*time.Millisecond
			s := newSearch(t, c.clocks.applyTo(l.space(3)), l.work)
			for seed := range uint64(100) {
				if failure := s.Seed(seed); failure != nil {
					if advised := l.allowance + allowanceIn(t, diagnose(t, s, failure).text); (advised - needed).Abs() > time.Millisecond {
						t.Errorf("%v is needed, but %v is advised", needed, advised)
					}
					return
				}
			}
			t.Error("no scenario has failed")
		})
	}
}

func TestAdviceOnPromises(t *testing.T) {
	for name, c := range map[string]struct {
		mistake func(*votedLease)
		with    []string
		want    string
	}{
		"counts from the reply": {
			mistake: func(l *votedLease) { l.countsFromReply, l.timeout = true, 200*time.Millisecond },
			want:    "arrived .* late.* Try: count the lease from the request",
		},
		"promises after a wait": {
			mistake: func(l *votedLease) { l.startsIn = 50 * time.Millisecond },
			want:    "through a gap of 5\\d.*ms.* was lost in a restart.* before any wait. A later call can replace",
		},
		"promises too little after a restart": {
			mistake: func(l *votedLease) { l.cutsFirstBy = time.Second },
			want:    "Try: let a voter save each renewal .* after its restart ended too early",
		},
		"votes by the date": {
			mistake: func(l *votedLease) { l.votesByDate = true },
			want:    "Try: let a voter time its promise on a monotonic clock",
		},
		"misses suspends": {
			mistake: func(l *votedLease) { l.missesSuspends, l.usesHolds = true, true },
			with:    []string{"suspend"},
			want:    "Try: time the lease with a clock that counts a suspend",
		},
	} {
		t.Run(name, func(t *testing.T) {
			thorough(t)
			l := fourSeconds(byPeers, 100*time.Millisecond)
			c.mistake(&l)
			sp := l.space(3)
			for _, class := range c.with {
				sp = sp.With(class)
			}
			check(t, sp, 100, l.work).fails(t, "trusted-too-long", c.want)
		})
	}
}

// adviceOn returns the report of the first failure that the measurement of a lease finds.
func adviceOn(t *testing.T, sp sim.Space, l votedLease) string {
	t.Helper()
	s := newSearch(t, sp, l.work)
	failure, _ := aimAtPromises(s)
	if failure == nil {
		t.Fatal("no run has failed")
	}
	return report.Of(failure, "here", advise.OfSearch(s).Explain(failure))
}

// The first grant fails already, but a renewal that is held back needs more: the holder then counts 5 s, and not 4 s.
func TestPreventCoversRenewalsThatAreHeldBack(t *testing.T) {
	thorough(t)
	l := fourSeconds(byPeers, 0)
	l.holdsBack = time.Second
	sp := l.space(3).Drift(clock.Percent)
	text := adviceOn(t, sp, l)
	says(t, text, `Prevent: stop at least (99\.\d+|10\d)ms earlier`)
	l.allowance = allowanceIn(t, text)
	check(t, sp, 10, l.work).passes(t)
}

func TestFigureThatMayNotBeEnoughIsNoPrevent(t *testing.T) {
	thorough(t)
	ticks, fromReply := fourSeconds(byPeers, 0), fourSeconds(byPeers, 0)
	ticks.tick, fromReply.countsFromReply = time.Second, true
	sp := ticks.space(3).Drift(clock.Percent)
	says(t, adviceOn(t, sp, ticks), `Try: stop at least \S+ earlier.* their lengths vary`, "!Prevent")
	says(t, adviceOn(t, sp, fromReply), "Try: count the lease from the request: c1 stops later", "!Prevent")

	sc := amongPeers(3) // it comes from no space, so the worst clocks are not known
	sc.Drift("c2", clock.Percent)
	sc.Drift("c3", clock.Percent)
	sc.Partition([]string{"c1"}, []string{"c2", "c3"}, 2500*time.Millisecond, 10*time.Second)
	explained(t, sc, fourSeconds(byPeers, 0).work).fails(t, `Try: stop at least \S+ earlier: that is the gap in this run`, "!Prevent")
}

// The holder trusts 2.9 s, and a promise lasts from 3 s to 4 s. So the true margin is 3 s / 1.01 - 2.9 s / 0.99, or 41 ms.
func TestMarginOfVotersThatCountTicks(t *testing.T) {
	thorough(t)
	l := fourSeconds(byPeers, 1100*time.Millisecond)
	l.tick = time.Second
	sp := l.space(3).Drift(clock.Percent)
	check(t, sp, 10, l.work).passes(t, `The shortest promise was for 3(\.0\d+)?s, so the margin may be (9\d\dms|1s) less`)
	l.reportsShortest = true // as docs/peers.md advises
	check(t, sp, 10, l.work).passes(t, `Margin: 41(\.\d)?ms or less`, "!shortest promise")
}

func TestMarginSaysThatSkewEndsTheDrift(t *testing.T) {
	thorough(t)
	l := fourSeconds(byPeers, time.Second)
	s := newSearch(t, l.space(3).Drift(10*clock.Percent).Skew(100*time.Millisecond), l.work)
	aimAtPromises(s)
	says(t, summary(s), "as far apart as Skew allows")
}

func TestPromiseUntilYear9999(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(now time.Time) time.Time{
		"year 9999":        func(time.Time) time.Time { return time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC) },
		"280 years":        func(now time.Time) time.Time { return now.AddDate(280, 0, 0) },
		"longest Duration": func(now time.Time) time.Time { return now.Add(math.MaxInt64) },
	} {
		o := inspected(t, scenario.Plain(2, 0), func(p *sim.Process) {
			p.Promises("leader", "c1", end(p.Clock().Now()))
			if p.Sleep(time.Second); p.Client() == "c1" {
				p.Holds("leader", end(p.Clock().Now()))
			}
			p.Sleep(5 * time.Second)
		})
		if leases := o.Verdict.Leases; o.Failed() || len(leases) != 1 || leases[0].TrustEnds < int64(6*time.Second) {
			t.Errorf("%s: want a pass with one lease that lasts, got %d leases: %v", name, len(leases), o.Verdict.Err())
		}
	}
}

// Time would be a flaky measure. A list of all claims that is copied for each new one also shows in the memory.
func TestLeasesUnderManyNamesTakeLinearMemory(t *testing.T) {
	allocated := func(keys int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		o := newJudge(t, func(p *sim.Process) {
			for i := range keys {
				key := fmt.Sprint("k", i)
				p.Promises(key, "c1", p.Clock().Now().Add(time.Second))
				p.Holds(key, p.Clock().Now().Add(time.Second/2))
				p.Sleep(time.Millisecond)
			}
		}).Try(scenario.Plain(1, 0), judge.How{})
		runtime.ReadMemStats(&after)
		if o.Failed() || len(o.Verdict.Leases) != keys {
			t.Fatalf("%d leases of %d keys: %v", len(o.Verdict.Leases), keys, o.Verdict.Err())
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(200), allocated(2000); many > 30*few {
		t.Errorf("200 keys allocate %d bytes, and 2,000 keys %d", few, many)
	}
}

func TestWaitingAfterTheRunReturnsAnError(t *testing.T) {
	t.Parallel()
	var process *sim.Process
	var box *sim.Mailbox[int]
	inspected(t, scenario.Plain(1, 0), func(p *sim.Process) { process, box = p, sim.OpenMailbox[int](p, "numbers") })
	if _, _, err := box.Receive(t.Context()); !errors.Is(err, world.ErrEnded) {
		t.Errorf("Receive returned %v", err)
	}
	if err := process.Sleep(time.Second); !errors.Is(err, world.ErrEnded) {
		t.Errorf("Sleep returned %v", err)
	}
}

func TestCorrectVotedLeasePasses(t *testing.T) {
	renewed, single := fourSeconds(byPeers, 100*time.Millisecond), fourSeconds(byPeers, 100*time.Millisecond)
	single.rests = 5 * time.Second
	for name, l := range map[string]votedLease{"renewed": renewed, "one term at a time": single} {
		t.Run(name, func(t *testing.T) {
			thorough(t)
			check(t, l.space(3), 20, l.work).passes(t, `Margin: 60.3ms or less.* calculated from p.Promises`, "!Package time")
		})
	}
}

// No late reply exposes this holder, because its timeout is shorter than its allowance. A pause would.
func TestPromisedWorkWithoutDeadlineGetsWarning(t *testing.T) {
	for _, by := range []voterKind{byPeers, byFake} {
		t.Run(string(by), func(t *testing.T) {
			thorough(t)
			l := fourSeconds(by, time.Second)
			l.countsFromReply, l.timeout = true, 200*time.Millisecond
			check(t, l.space(3), 3, l.work).isRejected(t, `\[no-deadline:leader\]`)
		})
	}
}

// In basic simulation, package time does not drift, so such a lease seems to need no allowance.
func TestPromisesOnPackageTimeGetWarning(t *testing.T) {
	machines.Exclude(t)
	thorough(t)
	l := fourSeconds(byPeers, 30*time.Millisecond)
	l.usesPackageTime = true
	check(t, l.space(3), 0, l.work).isRejected(t, `would leave about -9.\d+ms.*\[untried-drift:leader\]`)
}

func TestMisusedPromises(t *testing.T) {
	l := fourSeconds(byFake, 100*time.Millisecond)
	check(t, l.space(2), 0, func(p *sim.Process) { p.Promises("leader", "node-1", time.Time{}) }).
		fails(t, `there is no such client: pass one of \["c1" "c2"\]`)

	thorough(t)
	check(t, l.space(2), 20, func(p *sim.Process) {
		p.Promises("laeder", "", p.Clock().Now().Add(l.length))
		l.work(p)
	}).isRejected(t, fmt.Sprintf(`no client held the lease of p.Promises\(%q\)`, "laeder"))
}
