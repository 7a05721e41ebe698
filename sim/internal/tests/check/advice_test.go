package check_test

// This file holds one rule: the rows Prevent, Try and Next name a setting of a space, or an option of a test, only if a test
// applies that advice and sees the verdict change. To add such advice, add a row to adviceRows. TestEachAdviceHasARow fails
// without one. Advice about the user's code needs no row.

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search/checkjob"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// A userTest is a call of simtest.Check.
type userTest struct {
	space     sim.Space
	work      sim.Workload
	options   []sim.Option
	scenarios uint64 // random ones, after the aimed search; 0: 30
}

// An adviceRow is a test that gets some advice, and the edit that follows it to the letter.
type adviceRow struct {
	name string
	test userTest

	needsMachines bool

	// The report has the advice in its row of this name. A test with a row "Next" has passed, and any other has failed.
	head   string
	advice []string // parts of the texts in the source, in the order in which they are printed, with their verbs

	follow func(test *userTest, values []string) // gets what the report has in place of the verbs

	// A test that has failed must pass afterwards. One that has passed must fail with this pattern, and its twin, which lacks
	// the bug, must still pass.
	finds string
	twin  sim.Workload
}

var adviceRows = []adviceRow{
	{
		name: "Durable", test: userTest{space: brief, work: keeps, scenarios: 200},
		head: "Prevent", advice: []string{"Durable() on the space"},
		follow: func(u *userTest, _ []string) { u.space = u.space.Durable() },
	},
	{
		name: "no suspends",
		test: userTest{
			space: sim.Service().With("suspend"), work: holdsByMonotonicClock,
			options: []sim.Option{simtest.AllowWarnings("nothing-checked")},
		},
		head: "Prevent", advice: []string{`Without("suspend") on the space`},
		follow: func(u *userTest, _ []string) { u.space = u.space.Without("suspend") },
	},
	{
		name: "ShutdownGrace", test: userTest{space: sim.Service().With("shutdown"), work: drainsFor(50 * time.Second)},
		head: "Prevent", advice: []string{"at least ShutdownGrace(%s) on the space"},
		follow: func(u *userTest, v []string) { u.space = u.space.ShutdownGrace(durationOf(v[0])) },
	},
	{
		name: "Recovery", test: userTest{space: brief, work: readyAfter(20 * time.Minute)},
		head: "Prevent", advice: []string{"at least Recovery(%s) on the space"},
		follow: func(u *userTest, v []string) { u.space = u.space.Recovery(durationOf(v[0])) },
	},
	{
		name: "Drift for a negative margin", test: userTest{space: sim.Service(), work: tightLease},
		head: "Prevent", advice: []string{"Drift(%d*clock.PPM) on the space"},
		follow: setDrift,
	},
	{
		name: "Drift in a suite", test: userTest{space: sim.Service(), work: tightLease, options: []sim.Option{inSuite}},
		head: "Prevent", advice: []string{"Drift: %d*clock.PPM in the simlock.Lock"},
		follow: setDrift, // as package simlock does with that field
	},
	{
		name: "Length", test: userTest{space: sim.Service().TTL(time.Second), work: runsHourlyJob(true)},
		head: "Next", advice: []string{"Length(%s) on the space reaches it"},
		follow: func(u *userTest, v []string) { u.space = u.space.Length(durationOf(v[0])) },
		finds:  "the hourly job is broken", twin: runsHourlyJob(false),
	},
	{
		name: "TTL for a timer",
		test: userTest{space: sim.Service().Nodes(0, 0).With("suspend"), work: refreshesToken(false), scenarios: 100},
		head: "Next", advice: []string{"TTL(%s) on the space makes runs and faults outlast it", "Set Skew too"},
		follow: func(u *userTest, v []string) { u.space = u.space.TTL(durationOf(v[0])).Skew(time.Second) },
		finds:  "expired token", twin: refreshesToken(true),
	},
	{
		name: "TTL for a lifetime", test: userTest{space: sim.Service().Nodes(0, 0), work: checksToken(1000 * time.Hour)},
		head: "Next", advice: []string{"If a token or a cache entry lasts longer, give its lifetime to TTL on the space", "Set Skew too"},
		follow: func(u *userTest, _ []string) { u.space = u.space.TTL(time.Hour).Skew(time.Minute) },
		finds:  "is accepted: true", twin: checksToken(time.Hour),
	},
	{
		name: "TTL for a fake", test: userTest{space: sim.Service(), work: holdsFakeLease(2 * time.Hour), options: []sim.Option{simtest.AllowWarnings("no-control", "no-margin")}},
		head: "Next", advice: []string{"If a lease or a token of the fake lasts longer, give its lifetime to TTL on the space"},
		follow: func(u *userTest, _ []string) { u.space = u.space.TTL(time.Hour) },
		finds:  "^two-holders", twin: holdsFakeLease(50 * time.Minute),
	},
	{
		name: "Addresses", needsMachines: true,
		test: userTest{space: sim.Service(), work: readsCache(true), options: []sim.Option{simtest.AllowErrors("cache:6379")}},
		head: "Next", advice: []string{"simtest.Addresses adds others"},
		follow: func(u *userTest, _ []string) { u.options = append(u.options, simtest.Addresses("A", "cache:6379")) },
		finds:  "a miss is not handled", twin: readsCache(false),
	},
}

// The option OwnVariables has no effect on the packages of Driftlock, so a test in a module of its own follows this advice.
// The advice on the TTL of a lock is only for a property.
var adviceFollowedElsewhere = []struct{ advice, file, test string }{
	{"with the worst clocks of the space", "promises_test.go", "TestPreventCoversRenewalsThatAreHeldBack"},
	{"give the space the TTL of the lock", "../../../simtest/run_leases_test.go", "TestPropertyAsksForTheTTLOfItsLease"},
	{"Pass the option simtest.OwnVariables()", "../../../../internal/testkit/application/variables_test.go", "TestSharingIsNamed"},
	{"name it, as in simtest.OwnVariables(%q)", "../../../../internal/testkit/application/variables_test.go", "TestSharingIsNamed"},
}

func TestFollowingAdviceChangesTheVerdict(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	for _, row := range adviceRows {
		t.Run(row.name, func(t *testing.T) {
			if row.needsMachines {
				onMachines(t)
			}
			test := row.test
			before, text := test.run(t)
			if hasPassed := before.verdict == checkjob.Passed; hasPassed != (row.head == "Next") {
				t.Fatalf("the test has the wrong verdict for advice in the row %s:\n%s", row.head, text)
			}
			row.follow(&test, row.valuesIn(t, text))
			after, _ := test.run(t)
			if row.head != "Next" {
				after.passes(t)
				return
			}
			after.fails(t, row.finds)
			test.work = row.twin
			twin, _ := test.run(t)
			twin.passes(t)
		})
	}
}

// A skew ends the drift within the lease, so the bound that the margin suggests would still fail.
func TestNoBoundOnTheDriftIsAdvisedUnderASkew(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	skewed := sim.Service().Skew(20 * time.Millisecond).Drift(clock.Percent)
	r, _ := userTest{space: skewed, work: tightLease}.run(t)
	r.fails(t, "^two-holders", "!clock.PPM")
}

// The edit is an import, which changes how the test is built. So each build sees one of the two verdicts.
func TestFollowingAdviceOnPackageTimeChangesTheVerdict(t *testing.T) {
	t.Parallel()
	test := userTest{space: sim.Service().Drift(clock.Percent), work: func(p *sim.Process) {
		ctx, cancel := context.WithTimeout(p.Context(), leaseTTL-150*time.Millisecond)
		defer cancel()
		if setsLock(p, simredis.Client(p, "A")) && ctx.Err() == nil {
			defer p.Critical("work")()
			<-ctx.Done()
		}
	}}
	r, text := test.run(t)
	if runtimehook.Enabled() {
		r.fails(t, "^two-holders")
		return
	}
	says(t, text, `add this to a test file: import _ "driftlock/sim/simtest/full" \[untried-drift:work\]`)
	r.isRejected(t)
}

// run returns the verdict, and what the test prints by default.
func (u userTest) run(t *testing.T) (_ result, text string) {
	t.Helper()
	s := newSearch(t, u.space, u.work, u.options...)
	r := finish(t, s, cmp.Or(u.scenarios, 30))
	if r.verdict == checkjob.Passed {
		return r, s.Coverage.Brief("test")
	}
	return r, r.text
}

// valuesIn returns what a text has in place of the verbs of the advice.
func (row adviceRow) valuesIn(t *testing.T, text string) []string {
	t.Helper()
	verbs := strings.NewReplacer("%s", `(\S+)`, "%d", `(\d+)`, "%q", `"([^"]*)"`)
	pattern := row.head + ":"
	for _, part := range row.advice {
		pattern += ".*?" + verbs.Replace(regexp.QuoteMeta(part))
	}
	match := regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(strings.Fields(text), " "))
	if match == nil {
		t.Fatalf("no advice like %q in\n%s", pattern, text)
	}
	return match[1:]
}

// durationOf evaluates Go code such as "32*time.Minute".
func durationOf(literal string) time.Duration {
	units := map[string]time.Duration{"time.Second": time.Second, "time.Minute": time.Minute, "time.Hour": time.Hour}
	factors := slices.Insert(strings.Split(literal, "*"), 0, "1")
	count, _ := strconv.Atoi(factors[len(factors)-2])
	return time.Duration(count) * units[factors[len(factors)-1]] // after an error it is 0, which changes no verdict
}

func setDrift(u *userTest, values []string) {
	ppm, _ := strconv.Atoi(values[0]) // the pattern has matched only digits
	u.space = u.space.Drift(clock.Drift(ppm) * clock.PPM)
}

var (
	inSuite    = world.WithRules(func(c *config.Config) { c.Suite.IsSet = true })
	tightLease = generatedLease{ttl: leaseTTL, allowance: 20 * time.Millisecond}.work
)

// holdsByMonotonicClock writes while its lease lasts, by a clock that stops during a suspend.
func holdsByMonotonicClock(p *sim.Process) {
	wall := p.WallClock()
	for p.Sleep(time.Second) == nil {
		began := wall.Now()
		if !setsLock(p, simredis.Client(p, "A")) {
			continue
		}
		granted := p.TrueTime()
		for ; wall.Since(began) < 9*time.Second && p.Context().Err() == nil; p.Sleep(time.Second) {
			if p.TrueTime()-granted > leaseTTL {
				p.Fatalf("the key has expired")
			}
		}
	}
}

// drainsFor takes some time to return after a shutdown.
func drainsFor(d time.Duration) sim.Workload {
	return func(p *sim.Process) {
		simredis.Client(p, "A").Incr(p.Context(), "starts")
		<-p.Context().Done()
		p.Clock().Sleep(d)
	}
}

func runsHourlyJob(isBroken bool) sim.Workload {
	return func(p *sim.Process) {
		simredis.Client(p, "A").Incr(p.Context(), "starts")
		if clock.Sleep(p.Context(), p.Clock(), time.Hour) == nil && isBroken {
			p.Fatalf("the hourly job is broken")
		}
	}
}

// holdsFakeLease gets a lease of an hour from a fake, and trusts it for some time. It polls its deadline, because a timer
// would show the worst case how long its runs must be.
func holdsFakeLease(validity time.Duration) sim.Workload {
	return func(p *sim.Process) {
		deadline := p.Clock().Now().Add(validity)
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Minute)
		defer cancel()
		expires := sim.Shared(p, "lease", func() *time.Time { return new(time.Time) })
		isGranted, _ := sim.Call(ctx, p, "A", "Acquire", func(now time.Time) (bool, error) { // an error grants nothing
			if now.Before(*expires) {
				return false, nil
			}
			*expires = now.Add(time.Hour)
			return true, nil
		})
		if isGranted && ctx.Err() == nil {
			defer p.Critical("work")()
			for p.Clock().Until(deadline) > 0 && p.Sleep(time.Minute) == nil {
			}
		}
	}
}

// readsCache goes on without its cache if it cannot reach that.
func readsCache(isBroken bool) sim.Workload {
	return func(p *sim.Process) {
		simredis.Client(p, "A").Incr(p.Context(), "starts")
		cache := redis.NewClient(&redis.Options{Addr: "cache:6379", MaxRetries: -1})
		defer cache.Close()
		if cache.Get(p.Context(), "k").Err() == redis.Nil && isBroken {
			p.Fatalf("a miss is not handled")
		}
	}
}
