package judge_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/judge"
	"driftlock/internal/simdata/rules"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/sim/world"
)

const (
	second = clock.Duration(time.Second)
	minute = 60 * second
)

// service returns a scenario of sim.Service with two clients, one server and no faults. Its calm time begins after a
// minute.
func service(faults ...scenario.Fault) scenario.Scenario {
	sc := scenario.Plain(2, 1)
	sc.Until, sc.Service, sc.Faults = 2*minute, &scenario.Service{Recovery: minute, Shutdown: 5 * second}, faults
	return sc
}

func newJudge(t *testing.T, w sim.Workload, options ...sim.Option) *judge.Judge {
	j := judge.New(t, w, append(options, simtest.InBubble(t))...)
	t.Cleanup(j.Close)
	return j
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
func violates(o *judge.Outcome, inv scenario.Invariant) bool {
	return o.Violation != nil && o.Violation.Invariant == inv
}

// A result is what Check would make of a workload: the report of its shrunk failure, or the summary of its pass.
type result struct {
	failed bool
	text   string
	small  sim.Scenario
}

// check makes the aimed search, and tries some random scenarios: at least one.
func check(t *testing.T, sp sim.Space, random uint64, w sim.Workload, options ...sim.Option) result {
	t.Helper()
	return finish(t, newSearch(t, sp, w, options...), random)
}

func newSearch(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) *judge.Search {
	return judge.NewSearch(newJudge(t, w, options...), sp.Hosts(world.RulesOf(options...).Hosts...))
}

// checkGated is check with the full gate.
func checkGated(t *testing.T, sp sim.Space, random uint64, w sim.Workload, options ...sim.Option) result {
	t.Helper()
	s := newSearch(t, sp, w, options...)
	s.Gate = rules.FullGate
	return finish(t, s, random)
}

func finish(t *testing.T, s *judge.Search, random uint64) result {
	t.Helper()
	o := s.Aim(func() bool { return true })
	for seed := uint64(0); o == nil && seed <= random; seed++ {
		o = s.Seed(seed)
	}
	if o == nil {
		if failed := s.Coverage.FailedRuns; failed.Unexcused() != 0 {
			t.Errorf("a pass has lost a failed run: %+v", failed)
		}
		if err := s.Coverage.Err("test"); err != nil && random >= judge.EnoughRuns {
			return result{failed: true, text: err.Error()}
		}
		return result{text: s.Coverage.Summary("test")}
	}
	return diagnose(t, s, o)
}

func diagnose(t *testing.T, s *judge.Search, o *judge.Outcome) result {
	d := s.Diagnose(o, func(o *judge.Outcome) (sim.Scenario, *explain.Explanation) { return s.Shrink(t.Context(), o) })
	return result{true, d.Report("here", d.Why) + d.Unrepeatable, d.Scenario}
}

// passes and fails check the verdict, and that the text matches each pattern, or none that begins with "!".
func (r result) passes(t *testing.T, patterns ...string) { t.Helper(); r.is(t, false, patterns) }
func (r result) fails(t *testing.T, patterns ...string)  { t.Helper(); r.is(t, true, patterns) }

func (r result) is(t *testing.T, failed bool, patterns []string) {
	t.Helper()
	if r.failed != failed {
		t.Fatalf("failed is %v:\n%s", r.failed, r.text)
	}
	text := strings.Join(strings.Fields(r.text), " ")
	for _, pattern := range patterns {
		if pattern, absent := strings.CutPrefix(pattern, "!"); regexp.MustCompile(pattern).MatchString(text) == absent {
			t.Errorf("is it there: %v, of %q in\n%s", absent, pattern, r.text)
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
