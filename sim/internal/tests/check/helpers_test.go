package check_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/search/checkjob"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

const (
	second = clock.Duration(time.Second)
	minute = 60 * second
)

// service returns a scenario of sim.Service with two clients, one server and no faults. Its recovery period begins after a
// minute.
func service(faults ...scenario.Fault) scenario.Scenario {
	sc := scenario.Plain(2, 1)
	sc.Until, sc.Service, sc.Faults = 2*minute, &scenario.Service{Recovery: minute, Shutdown: 5 * second}, faults
	return sc
}

func newJudge(t *testing.T, w sim.Workload, options ...sim.Option) judge.Judge {
	options = append(options, simtest.InBubble(t))
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(w)), Options: options, CauseOf: advise.CauseOf})
	t.Cleanup(j.Close)
	return j
}

// watched returns a judge that tells the scenario of each run.
func watched(j judge.Judge, tell func(sim.Scenario)) judge.Judge {
	j.Watch.BeforeRun = tell
	return j
}

// summary returns all that a pass prints.
func summary(s *search.Search) string {
	return strings.TrimSpace(s.Coverage.Summary("test") + "\n" + s.Coverage.Warnings().String())
}

// shrunk returns the diagnosis of a failure of a search.
func shrunk(t *testing.T, s *search.Search, o *outcome.Outcome) advise.Diagnosis {
	return advise.OfSearch(s).Confirm(o).Diagnose(func(d advise.Diagnoser, o *outcome.Outcome) (sim.Scenario, *findcause.Explanation) {
		return d.Shrink(t.Context(), o)
	})
}

// first runs a workload on c1, and nothing on the other clients.
func first(w sim.Workload) sim.Workload {
	return func(p *sim.Process) {
		if p.Client() == "c1" {
			w(p)
		}
	}
}

// stays is in a critical section for some time, whatever happens.
func stays(d time.Duration) sim.Workload {
	return func(p *sim.Process) {
		defer p.Critical("work")()
		p.Clock().Sleep(d)
	}
}

// violates reports whether a run has failed by an invariant.
func violates(o *outcome.Outcome, inv scenario.Invariant) bool {
	return o.Violation != nil && o.Violation.Invariant == inv
}

// A result is how some runs have ended, with the report of their failure or else their summary.
type result struct {
	failed  bool // a run has failed
	text    string
	small   sim.Scenario
	verdict checkjob.Status // set only by finish, and only if no run has failed
}

// check makes the aimed search, and tries some random scenarios: at least one.
func check(t *testing.T, sp sim.Space, random uint64, w sim.Workload, options ...sim.Option) result {
	t.Helper()
	return finish(t, newSearch(t, sp, w, options...), random)
}

func newSearch(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) *search.Search {
	return search.New(newJudge(t, w, options...), space.Space(sp.Hosts(world.RulesOf(options...).Hosts...)), search.Config{})
}

// finish makes the search with random+1 random scenarios, and lets checkjob.Decide give the verdict.
func finish(t *testing.T, s *search.Search, random uint64) result {
	t.Helper()
	for found, err := range s.Failures(t.Context(), searchtest.Budget(int(random)+1)) {
		if err != nil {
			t.Fatalf("the search could not finish: %v", err)
		}
		return diagnose(t, s, found.Outcome)
	}
	record := checkjob.Record{Shard: job.Whole, Finished: true, Result: checkjob.Result{Space: "test", Coverage: &s.Coverage}}
	v := checkjob.Decide(&record)
	if v.Status != checkjob.Passed {
		return result{verdict: v.Status, text: strings.Join(v.Reports, "\n")}
	}
	return result{verdict: v.Status, text: summary(s)}
}

func diagnose(t *testing.T, s *search.Search, o *outcome.Outcome) result {
	d := shrunk(t, s, o)
	return result{failed: true, text: report.Of(d.Outcome, "here", d.Why) + d.Unrepeatable, small: d.Scenario}
}

// passes checks that a user's test would pass. It and the next three methods take patterns for the text, as says does.
func (r result) passes(t *testing.T, patterns ...string) {
	t.Helper()
	r.hasVerdict(t, checkjob.Passed)
	says(t, r.text, patterns...)
}

// isRejected checks that a user's test would fail although no run has: by a warning, a margin or a lack of evidence.
func (r result) isRejected(t *testing.T, patterns ...string) {
	t.Helper()
	r.hasVerdict(t, checkjob.Failed)
	says(t, r.text, patterns...)
}

// fails checks that a run has failed.
func (r result) fails(t *testing.T, patterns ...string) {
	t.Helper()
	if !r.failed {
		t.Errorf("no run has failed (verdict %q):\n%s", r.verdict, r.text)
	}
	says(t, r.text, patterns...)
}

// hasNoFailedRun is for a single run or a part of a search, which has no verdict.
func (r result) hasNoFailedRun(t *testing.T, patterns ...string) {
	t.Helper()
	if r.failed {
		t.Fatalf("a run has failed:\n%s", r.text)
	}
	says(t, r.text, patterns...)
}

func (r result) hasVerdict(t *testing.T, want checkjob.Status) {
	t.Helper()
	r.hasNoFailedRun(t)
	if r.verdict == "" {
		t.Fatal("only a whole search has a verdict: use hasNoFailedRun or says")
	}
	if r.verdict != want {
		t.Errorf("the verdict is %s, want %s:\n%s", r.verdict, want, r.text)
	}
}

// says checks that a text matches each pattern, and none that begins with "!". Any white space counts as one space.
func says(t *testing.T, text string, patterns ...string) {
	t.Helper()
	squeezed := strings.Join(strings.Fields(text), " ")
	for _, pattern := range patterns {
		if pattern, absent := strings.CutPrefix(pattern, "!"); regexp.MustCompile(pattern).MatchString(squeezed) == absent {
			t.Errorf("is it there: %v, of %q in\n%s", absent, pattern, text)
		}
	}
}

func onMachines(t *testing.T) {
	t.Helper()
	machines.Need(t)
}

// thorough is for a test that takes a second or more.
func thorough(t *testing.T) {
	t.Helper()
	testkit.Thorough(t)
	t.Parallel()
}

func setsLock(p *sim.Process, rdb *redis.Client) bool {
	return rdb.SetNX(p.Context(), "lock", p.Name(), leaseTTL).Val()
}
