package simtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"driftlock/internal/judge"
	"driftlock/internal/testcmd"
	"driftlock/sim"
	"driftlock/sim/explain"
)

// Check runs w in random scenarios of a space, as the code of every client. It fails t if an invariant is
// violated, if w panics or calls p.Fatalf, and if w does not end. If w is nil, the clients do random
// steps: with [sim.LockedBy], that tests a lock of your own.
//
// Each scenario runs in a testing/synctest bubble, so w may start goroutines, wait for channels and use
// package time. The scenarios fit the TTLs that w uses, and have no faults that a lock does not have to
// withstand, such as a server that forgets its keys and is back at once. If w sets a drift factor, tell the space
// with its method Factor. To test the factor itself, set the clocks with the method Drift.
//
// Check shrinks a failing scenario, prints the violation and its cause, and saves the scenario in
// testdata/driftlock. (After t.Errorf or t.Fail it cannot shrink, so use p.Fatalf.) The next run of the test begins
// with that file. To see the trace, run the command that Check prints:
//
//	DRIFTLOCK_SCENARIO=testdata/driftlock/TestMyWorker.json go test -run '^TestMyWorker$' example.com/worker
//
// With the flag -driftlock.html=FILE it also draws the run, as a page for the browser.
//
// Check tries 1,000 scenarios, or as many as it can in three seconds, and logs what they covered. It fails if
// they showed nothing. It honours rapid's flags and their environment variables: -rapid.checks (exactly so
// many, or the test fails), -rapid.seed, -rapid.shrinktime, -rapid.nofailfile, -rapid.v, -rapid.log, and
// -rapid.failfile with a scenario file.
func Check(t *testing.T, sp sim.Space, w sim.Workload, opts ...sim.Option) {
	t.Helper()
	if err := sp.Check(); err != nil {
		t.Fatal(err)
	}
	c := newCheck(t, sp, w, opts)
	defer c.judge.Close()
	if file := os.Getenv(shrinkVariable); file != "" {
		c.shrinkForParent(file)
		return
	}
	if file := chosenFile(); file != "" {
		c.runChosen(file)
		return
	}
	c.trySaved()
	c.tryRandom()
}

// A check is one call of Check.
type check struct {
	reporter
	search *judge.Search
	space  string // its name
}

func newCheck(t *testing.T, sp sim.Space, w sim.Workload, opts []sim.Option) *check {
	t.Helper()
	r := newReporter(t, w, opts)
	return &check{r, judge.NewSearch(r.judge, sp), sp.Name()}
}

// trySaved tries the scenario that an earlier run of this test has saved.
func (c *check) trySaved() {
	c.t.Helper()
	file := fileOf(c.t.Name())
	sc, err := load(file)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	if err != nil {
		c.t.Logf("%s was saved by an earlier run and does not fit this version of the code. It was not used:\n%v",
			file, err)
		return
	}
	if err := checkMachines(c.t, file, sc); err != nil {
		c.t.Log(err)
		return
	}
	switch _, f := c.judge.Judge(sc, judge.AsItIs); {
	case f == nil:
		c.t.Logf("%s, in which an earlier run failed, passes now: delete it, or leave it to be tried first.", file)
	case f.Unfit():
		c.t.Logf("%s was saved when the code asked for another TTL: delete it.", file)
	default:
		why := c.judge.Explain(f)
		c.t.Fatal(f.Report("in "+file+", which an earlier run has saved", why) + c.footer(f, file, why))
	}
}

// tryRandom draws scenarios until one fails or the budget is used up.
func (c *check) tryRandom() {
	c.t.Helper()
	seed, budget := searchSeed(), newBudget(c.t)
	source := fmt.Sprintf("%s, -rapid.seed=%d", c.space, seed)
	announce(c.t, "searching ("+source+")")
	n, reason := 0, budget.stop(0)
	for ; reason == goOn; reason = budget.stop(n) {
		n++
		where := fmt.Sprintf("in scenario %d (%s)", n, source)
		if flagOf[bool]("v") || flagOf[bool]("log") {
			announce(c.t, where)
		}
		if f := c.search.Seed(seed<<32 ^ seed>>32 ^ uint64(n)); f != nil { // so that small seeds share no scenario
			again := testcmd.Named(c.t.Name()).Command(fmt.Sprint("-rapid.seed=", seed), fmt.Sprint("-rapid.checks=", n))
			c.t.Fatal(c.diagnose(f, where, again, c.shrink))
		}
	}
	if reason == deadlineNear {
		if budget.explicit || n < fewest {
			c.t.Fatal(cutShort(n, budget.count))
		}
		c.t.Log(cutShort(n, budget.count))
	}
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
