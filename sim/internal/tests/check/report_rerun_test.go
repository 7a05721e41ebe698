package check_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/moment"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

// pollsInTurn lets c2 repeat its request right after the only request of c1.
func pollsInTurn(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	if p.Client() == "c1" {
		p.Sleep(500 * time.Millisecond)
		rdb.Get(p.Context(), "other")
		p.Sleep(5 * time.Second)
		p.Fatalf("the end")
	}
	for range 4 {
		rdb.Get(p.Context(), "k")
		p.Sleep(time.Second)
	}
}

func TestFoldedRequestsNameTheirClient(t *testing.T) {
	t.Parallel()
	_, trace := reportOf(t, scenario.Plain(2, 1), pollsInTurn)
	trace.fails(t, `c1 to A: GET other [^#]*\(2 repeated requests: c2 to A: GET → nil\)`)
}

func TestTraceForDiffHasNoFoldsOrLineNumbers(t *testing.T) {
	t.Parallel()
	trace := report.TraceForDiff(newJudge(t, pollsInTurn).Try(scenario.Plain(2, 1), judge.How{Inspect: true}))
	if n := strings.Count(trace, "  c2 to A: GET k → nil (report_rerun_test.go)\n"); n != 4 {
		t.Errorf("the trace has %d requests of c2, want 4:\n%s", n, trace)
	}
}

// A fix may refuse every grant. Its trace must then begin like that of the failure, or "replay diff" names the wrong line.
func TestTraceForDiffBeginsAlikeWithoutAGrant(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 1)
	sc.Network.Request.Delay.Min = 20 * millisecond
	asksTooBriefly := func(p *sim.Process) { p.Lock().TryAcquire(p.Context(), "k", 10*time.Millisecond) }
	o := newJudge(t, asksTooBriefly).Try(sc, judge.How{Inspect: true})
	says(t, report.TraceForDiff(o), "does not get the lock", "!c1 sets")
}

func TestMomentKnowsALockThatCallsHolds(t *testing.T) {
	t.Parallel()
	o := newJudge(t, func(p *sim.Process) {
		p.Holds("k", setOn(p, "ABC", "k", "me").Add(2*heldTTL))
		p.Sleep(3 * heldTTL)
	}).Try(scenario.Plain(1, 3), judge.How{Inspect: true})
	m, err := moment.Of(o.History, moment.Position{Time: 2 * heldTTL})
	if err != nil || !m.KnowsLocks || len(m.Lost) != 3 {
		t.Errorf("want a known lock with three lost keys, got the error %v and\n%v", err, m)
	}
}

func TestAdviceOnRunsThatDifferNamesDependencies(t *testing.T) {
	const example = `time-ordered IDs: simtest.OwnVariables\("github.com/google/uuid"\)`
	says(t, coverage.WhyRunsDiffer(true, false), example, "Pass the option")
	says(t, coverage.WhyRunsDiffer(true, true), example, "!Pass the option")
}
