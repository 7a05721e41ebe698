package simtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"driftlock/internal/testcmd"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/space"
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
	defer c.close()
	if file := os.Getenv(shrinkVariable); file != "" {
		c.shrinkForParent(file)
		return
	}
	if file := chosenFile(); file != "" {
		c.runChosen(file)
		return
	}
	c.trySaved()
	c.search()
}

// A check is one call of Check.
type check struct {
	*trials
	sp       sim.Space
	ttls     []time.Duration // that the code has used so far
	usesLock bool            // the code has used p.Lock so far
	coverage coverage
}

func newCheck(t *testing.T, sp sim.Space, w sim.Workload, opts []sim.Option) *check {
	c := &check{trials: newTrials(t, w, opts), sp: sp}
	if w != nil {
		c.sp = sp.Withstood().ForWorkload()
		c.coverage.withstood = true
	}
	return c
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
	switch sc, f := c.judge(sc); {
	case f == nil:
		c.t.Logf("%s, in which an earlier run failed, passes now: delete it, or leave it to be tried first.", file)
	case f.unfit(&sc):
		c.t.Logf("%s was saved when the code asked for another TTL: delete it.", file)
	default:
		why := c.explain(sc, f)
		c.t.Fatal(f.report("in "+file+", which an earlier run has saved", why) + f.footer(c.t.Name(), file, why))
	}
}

// search draws scenarios until one fails or the budget is used up.
func (c *check) search() {
	c.t.Helper()
	seed, budget := searchSeed(), newBudget(c.t)
	source := fmt.Sprintf("%s, -rapid.seed=%d", c.sp.Name(), seed)
	announce(c.t, "searching ("+source+")")
	n, reason := 0, budget.stop(0)
	for ; reason == goOn; reason = budget.stop(n) {
		n++
		where := fmt.Sprintf("in scenario %d (%s)", n, source)
		if flagOf[bool]("v") || flagOf[bool]("log") {
			announce(c.t, where)
		}
		switch sc, f := c.fitting(seed<<32 ^ seed>>32 ^ uint64(n)); { // so that small seeds share no scenario
		case f == nil:
			c.coverage.add(c.trials)
		case f.unfit(&sc):
			c.coverage.unfit++
		default:
			again := testcmd.Named(c.t.Name()).Command(fmt.Sprint("-rapid.seed=", seed), fmt.Sprint("-rapid.checks=", n))
			c.t.Fatal(c.diagnose(sc, f, where, again, c.shrink))
		}
	}
	if reason == deadlineNear {
		if budget.explicit || n < fewest {
			c.t.Fatal(cutShort(n, budget.count))
		}
		c.t.Log(cutShort(n, budget.count))
	}
	if err := c.coverage.showedNothing(source); err != nil {
		c.t.Fatal(err)
	}
	c.coverage.log(c.t, source)
}

func cutShort(ran, wanted int) string {
	return fmt.Sprintf("only %d of %d scenarios ran before the deadline of go test: "+
		"raise -timeout, or ask for fewer with -rapid.checks", ran, wanted)
}

// announce writes a line that stays in the log if the test binary crashes. Without -v, that of t.Log would be lost.
func announce(t *testing.T, text string) {
	t.Helper()
	if testing.Verbose() {
		t.Log(text)
	} else {
		fmt.Printf("%s: %s\n", t.Name(), text)
	}
}

// shrink is the shrinker of Check.
func (c *check) shrink(sc sim.Scenario, f *failure) (sim.Scenario, *explain.Explanation) {
	if f.exited {
		return c.shrinkInSubprocess(sc)
	}
	return c.reduce(sc, f)
}

// reduce shrinks in this process. It prefers a calm scenario of the space, if one fails in the same way.
func (c *check) reduce(sc sim.Scenario, f *failure) (sim.Scenario, *explain.Explanation) {
	ctx, cancel := context.WithTimeout(context.Background(), shrinkTime(c.t))
	defer cancel()
	if c.code {
		sc, f = c.calmer(ctx, sc, f)
	}
	return c.shrinkAndExplain(ctx, c.sp, sc, f)
}

// calmer looks for a scenario without faults in which the code fails in the same way as in sc, so that the
// reader need not wonder whether the faults are to blame. It stops after 50,000 events, which take about half a
// second. The limit is not a time, so that a seed always gives the same report.
func (c *check) calmer(ctx context.Context, sc sim.Scenario, f *failure) (sim.Scenario, *failure) {
	for seed, events := uint64(0), 0; events < 50_000 && ctx.Err() == nil; seed++ {
		calm, g := c.judge(c.draw(c.sp.Calm(), space.Seeded(seed)))
		if f.like(g) && !g.unfit(&calm) {
			calm.ClockBound = sc.ClockBound.Including(&sc)
			return calm, g
		}
		if c.runner.History() == nil { // the run did not end
			break
		}
		events += max(c.runner.History().Len(), 100) // even an empty run has its cost
	}
	return sc, f
}
