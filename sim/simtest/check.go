package simtest

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"driftlock/internal/cmdline"
	"driftlock/internal/harness/judge"
	"driftlock/internal/model/rules"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/world"
)

// Check runs w as the code of every client, in scenarios of a space. It fails t if an invariant is violated, if w
// panics or calls p.Fatalf, and if w does not end. If w is nil, the clients do random steps: with [sim.LockedBy],
// that tests a lock of your own.
//
// First it runs w calmly, notes its distinct calls, and strikes each with each fault that the space allows. Random
// scenarios follow. In [sim.Service] a pass ends with a negative control: see [Control].
//
// Each scenario runs in a testing/synctest bubble, so w may start goroutines, wait for channels and use
// package time. The scenarios fit the TTLs that w uses, and have no faults that a lock does not have to
// withstand, such as a server that forgets its keys and is back at once. If w sets a drift factor, tell the space
// with its method Factor. To test the factor itself, set the clocks with the method Drift.
//
// Check shrinks a failing scenario, prints the violation with its line and its cause, and saves the scenario in
// testdata/driftlock. (After t.Errorf or t.Fail it cannot shrink, so use p.Fatalf.) Later runs of the test begin
// with its files. To see the trace, run the command that Check prints:
//
//	DRIFTLOCK_SCENARIO=testdata/driftlock/TestMyWorker.json go test -run '^TestMyWorker$' example.com/worker
//
// With the flag -driftlock.html=FILE it also draws the run, as a page for the browser.
//
// Check tries 1,000 random scenarios, or as many as it can in three seconds, but at least 20. In sim.Service it makes all
// aimed runs and tries at least 100, except with -short. It logs what they covered, and fails if they showed nothing.
// It honours rapid's flags and their environment variables: -rapid.checks (so many random scenarios, or the test fails;
// up to 20 if fewer leave open whether it shows anything), -rapid.seed, -rapid.shrinktime, -rapid.nofailfile, -rapid.v,
// -rapid.log, and -rapid.failfile with a scenario file.
func Check(t *testing.T, sp sim.Space, w sim.Workload, opts ...sim.Option) {
	t.Helper()
	c := newCheck(t, sp, w, opts)
	defer c.judge.Close()
	if w == nil && c.search.Has(rules.OnlyCode) {
		t.Fatal("sim.Service() has no random steps: pass the workload as the argument of Check")
	}
	if world.RulesOf(opts...).MinMargin != nil && !c.search.Has(rules.LeaseEdge) {
		t.Fatal("simtest.MinMargin needs the space sim.Service(), in which the drift margin is measured")
	}
	if file := os.Getenv(shrinkVariable); file != "" {
		c.shrinkForParent(file)
		return
	}
	if file := chosenFile(); file != "" {
		c.runChosen(file)
		return
	}
	for _, file := range savedFiles(t.Name()) {
		c.trySaved(file)
	}
	c.searchAll()
}

// A check is one call of Check.
type check struct {
	reporter
	search *judge.Search
	space  sim.Space
}

func newCheck(t *testing.T, sp sim.Space, w sim.Workload, opts []sim.Option) *check {
	t.Helper()
	r := newReporter(t, w, opts)
	sp = sp.Hosts(world.RulesOf(opts...).Hosts...)
	if err := sp.Check(); err != nil {
		t.Fatal(err)
	}
	r.check = countCheck(t)
	return &check{r, judge.NewSearch(r.judge, sp), sp}
}

// checks has the number of calls of Check for each *testing.T that is running.
var checks sync.Map

// countCheck returns which call of Check this is in its test.
func countCheck(t *testing.T) int {
	stored, known := checks.LoadOrStore(t, new(atomic.Int64))
	calls := stored.(*atomic.Int64)
	if !known {
		t.Cleanup(func() {
			checks.Delete(t)
			reportOrphans(t, int(calls.Load()))
		})
	}
	return int(calls.Add(1))
}

// reportOrphans names the files of a test that none of its calls of Check has tried.
func reportOrphans(t *testing.T, calls int) {
	files, report := savedFiles(t.Name()), t.Logf // the test may leave out a call on purpose, as with -short
	if chosen := chosenFile(); chosen != "" {
		files, report = []string{chosen}, t.Errorf
	}
	for _, file := range files {
		if sc, err := load(file); err == nil && sc.SavedBy > calls && !t.Failed() && !t.Skipped() {
			report("%s was saved by call %d of Check, which this test did not make", file, sc.SavedBy)
		}
	}
}

// owns reports whether a scenario is for this call of Check. One that does not say is for each.
func (r reporter) owns(sc sim.Scenario) bool { return sc.SavedBy == 0 || sc.SavedBy == r.check }

// trySaved tries a scenario that an earlier run of this test has saved.
func (c *check) trySaved(file string) {
	c.t.Helper()
	sc, err := load(file)
	if err != nil {
		c.t.Logf("%s was saved by an earlier run and does not fit this version of the code. It was not used:\n%v",
			file, err)
		return
	}
	if !c.owns(sc) {
		return
	}
	if err := checkMachines(c.t, file, sc); err != nil {
		c.t.Log(err)
		return
	}
	c.noteVersions(file, sc)
	switch o := c.judge.Judge(sc, judge.AsItIs).Final; {
	case !o.Failed():
		c.t.Log(c.passesNow(o, file+", in which an earlier run failed,"))
	case o.HasMismatchedTTL():
		c.t.Logf("%s was saved when the code asked for another TTL: delete it.", file)
	default:
		why := c.judge.Explain(o)
		c.t.Fatal(o.Report("in "+file+", which an earlier run has saved", why) + c.footer(o, file, why))
	}
}

func (c *check) budget() budget { return newBudget(c.t, c.search.Has(rules.FullSearch)) }

// searchAll aims faults, and then draws scenarios, until one fails or the budget is used up.
func (c *check) searchAll() {
	c.t.Helper()
	seed, budget := searchSeed(), c.budget()
	source := fmt.Sprintf("%s, -rapid.seed=%d", c.space.Name(), seed)
	announce(c.t, "searching ("+source+")")
	progress := newProgress(c.t, &c.search.Coverage)
	c.judge.BeforeRun = progress.beforeRun
	fail := func(o *judge.Outcome, where string, n int) {
		c.t.Helper()
		if !o.SharesMemory() {
			progress.found(o.Headline(where))
		}
		again := cmdline.TestNamed(c.t.Name()).Command(fmt.Sprint("-rapid.seed=", seed), fmt.Sprint("-rapid.checks=", n))
		c.t.Fatal(c.diagnose(o, where, again, c.shrink))
	}
	if o := c.search.Aim(func() bool { return budget.mayAim(c.search.Coverage.AimedRuns()) }); o != nil {
		fail(o, fmt.Sprintf("in aimed run %d (%s)", c.search.Coverage.AimedRuns(), source), 1)
	}
	n, reason := 0, budget.stop(0, false)
	for ; reason == goOn; reason = budget.stop(n, c.search.Coverage.Undecided()) {
		n++
		where := fmt.Sprintf("in scenario %d (%s)", n, source)
		if flagOf[bool]("v") || flagOf[bool]("log") {
			announce(c.t, where)
		}
		if o := c.search.Seed(seed<<32 ^ seed>>32 ^ uint64(n)); o != nil { // so that small seeds share no scenario
			fail(o, where, n)
		}
	}
	if reason == deadlineNear {
		if budget.explicit || n < fewest {
			c.t.Fatal(cutShort(n, budget.count))
		}
		c.t.Log(cutShort(n, budget.count))
	}
	c.conclude(source)
}

// conclude makes the control, and says what the search has shown.
func (c *check) conclude(source string) {
	c.t.Helper()
	if err := c.search.Control(); err != nil {
		c.t.Fatal(err)
	}
	c.search.Repeat()
	if err := c.search.Coverage.Err(source); err != nil {
		c.t.Fatal(err)
	}
	logCoverage(c.t, &c.search.Coverage, source)
}

func cutShort(ran, wanted int) string {
	return fmt.Sprintf("only %d of %d scenarios ran before the deadline of go test: "+
		"raise -timeout, or ask for fewer with -rapid.checks", ran, wanted)
}

// shrink is the shrinker of Check.
func (c *check) shrink(o *judge.Outcome) (sim.Scenario, *explain.Explanation) {
	if o.Failure == judge.Exited {
		return c.shrinkInSubprocess(o.Scenario)
	}
	return c.shrinkHere(o)
}

func (c *check) shrinkHere(o *judge.Outcome) (sim.Scenario, *explain.Explanation) {
	ctx, cancel := context.WithTimeout(context.Background(), shrinkTime(c.t))
	defer cancel()
	return c.search.Shrink(ctx, o)
}
