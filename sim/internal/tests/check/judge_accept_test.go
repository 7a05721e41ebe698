package check_test

import (
	"cmp"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/judge"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// failsInHelper fails at one line in every run, but for another reason if its SET is held up.
func failsInHelper(p *sim.Process) {
	fail := func(format string, args ...any) { p.Fatalf(format, args...) }
	simredis.Client(p, "A").Set(p.Context(), "k", 1, 0)
	if took := p.TrueTime(); took > time.Second {
		fail("the SET took %v", took)
	}
	fail("the SET was quick")
}

func pausedAtSET() sim.Scenario {
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.PauseBefore, On: "c1", Call: "SET", For: 2 * second}}
	return sc
}

func TestTwoFormatsAtOneLineAreTwoFailures(t *testing.T) {
	machines.Thorough(t)
	j := newJudge(t, first(failsInHelper))
	s := newSearch(t, sim.Service(), first(failsInHelper))
	diagnose(t, s, j.Try(pausedAtSET(), judge.How{})).fails(t, "the SET took", "Cause: c1 was paused", "!were fine")
}

func TestAcceptMatchesTheCausesThatReportsPrint(t *testing.T) {
	for _, c := range []struct {
		work        sim.Workload
		sc          sim.Scenario
		name, cause string
		isAccepted  bool
	}{
		{first(failsInHelper), pausedAtSET(), "the SET took", "network were fine", false},
		{first(failsInHelper), pausedAtSET(), "the SET took", "paused", true},
		{first(failsInHelper), pausedAtSET(), "the SET was quick", "network were fine", false},
		{comesLate, withLateStart(), "ready already", "network were fine", true},
		{comesLate, withLateStart(), "ready already", "late", false},
	} {
		if o := newJudge(t, c.work, simtest.Accept(c.name, c.cause)).Try(c.sc, judge.How{}); o.IsAccepted() != c.isAccepted {
			t.Errorf("Accept(%q, %q): accepted is %t", c.name, c.cause, o.IsAccepted())
		}
	}
}

func TestCauseOfALateStartCanBeAccepted(t *testing.T) {
	j := newJudge(t, comesLate)
	printed := advise.New(j).Explain(j.Try(withLateStart(), judge.How{})).Cause()
	if !newJudge(t, comesLate, simtest.Accept("ready already", printed)).Try(withLateStart(), judge.How{}).IsAccepted() {
		t.Errorf("Accept does not match the cause %q", printed)
	}
}

func TestAcceptHidesNoOtherAssertion(t *testing.T) {
	const accepted = "accepted"
	books := func(p *sim.Process) { p.Assert("books", false, "the known bug has sold too many") }
	for name, c := range map[string]struct {
		work sim.Workload
		want string // the failed check
	}{
		"after an assertion":  {func(p *sim.Process) { p.Assert("known", false, ""); books(p) }, "books"},
		"much later":          {func(p *sim.Process) { p.Assert("known", false, ""); p.Sleep(time.Second); books(p) }, "books"},
		"after Fatalf":        {func(p *sim.Process) { p.Fatalf("a known bug"); books(p) }, "books"},
		"in a cleanup":        {func(p *sim.Process) { p.Cleanup(func() { books(p) }); p.Fatalf("a known bug") }, "books"},
		"deferred at FailNow": {func(p *sim.Process) { defer books(p); p.Errorf("a known bug"); p.FailNow() }, "books"},
		"by its message":      {books, "books"},
		"Fatalf by a name":    {func(p *sim.Process) { p.Assert("known", true, ""); p.Fatalf("unknown item") }, "unknown item"},

		"FailNow after an assertion": {func(p *sim.Process) { p.Assert("known", false, ""); p.FailNow() }, accepted},
		"Fatalf still ends the run":  {func(p *sim.Process) { p.Fatalf("a known bug"); p.Sleep(time.Second); p.Fatalf("more") }, accepted},
		"a cleanup that holds in a whole run": {func(p *sim.Process) {
			isDone := false
			p.Cleanup(func() { p.Assert("done", isDone, "") })
			p.Fatalf("a known bug")
			isDone = p.Sleep(time.Second) == nil
		}, accepted},
	} {
		o := newJudge(t, first(c.work), simtest.Accept("known")).Try(service(), judge.How{})
		if got := cmp.Or(o.FailedCheck(), accepted); got != c.want || c.want == accepted && (o.Failed() || !o.IsAccepted()) {
			t.Errorf("%s: got %q with the failure %+v, want %q", name, got, o.Failure, c.want)
		}
	}
}
