package coverage

import (
	"strings"
	"testing"

	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// conclusive returns the evidence of a test or a sweep that has shown something.
func conclusive() Evidence {
	return Evidence{
		Runs: EnoughRuns, Grants: 40, Near: 5, Timed: 40,
		Observed: Observed{
			Traffic: traffic{Commands: 80},
			Marks:   marks{Several: 20, Reads: 40, Writes: 40, Resources: map[string]bool{"stock": true}},
			Locks:   locks{Contended: 20, Patterns: map[string]bool{"lock:*": true}},
		},
	}
}

func TestEachReasonToShowNothing(t *testing.T) {
	never := func(name string) map[string]bool { return map[string]bool{name: false} }
	changes := map[string]func(e *Evidence){
		"calm-exit":     func(e *Evidence) { e.Reach.FaultFreeExit = &Inconclusive{What: "c1 exited", Advice: "Its last lines"} },
		"no-listener":   func(e *Evidence) { e.Reach.HasUsers, e.Reach.ClosedPort = true, "shop:80" },
		"idle-host":     func(e *Evidence) { e.Reach.Hosts = never("storage") },
		"never-worked":  func(e *Evidence) { e.Reach.Worked = never("script 1a2b") },
		"only-refusals": func(e *Evidence) { e.Grants, e.Acquires.Refusal = 0, "no quorum" },
		"no-request": func(e *Evidence) {
			e.Grants, e.Traffic.Commands, e.Reach.Addresses, e.Reach.Errors = 0, 0, never("db:5432"), map[string]string{"db:5432": "unknown"}
		},
		"unworked-destination": func(e *Evidence) {
			e.Called.Destinations.add("A", Destination{Kind: redisServer, MustWork: true, IsCalledWithoutFaults: true})
		},
		"no-exchange":          func(e *Evidence) { e.Answers.Attempts = 1 },
		"unserved-users":       func(e *Evidence) { e.Reach.HasUsers = true },
		"check-never-returned": func(e *Evidence) { e.Assertions.Checks = never("done") },
		"unmatched-lock-keys":  func(e *Evidence) { e.Grants, e.Locks.Patterns = 0, never("lock:*") },
		"lock-in-memory":       func(e *Evidence) { e.Locks.ServerlessKey = "orders" },
		"unmatched-promises":   func(e *Evidence) { e.Locks.Promised = never("leader") },
		"ended-before-write":   func(e *Evidence) { e.Marks.Writes, e.Marks.CutOff = 0, 1 },
		"only-lock-checked":    func(e *Evidence) { e.Marks.Writes, e.Marks.LockMayBreak = 0, true },
		"nothing-to-pause":     func(e *Evidence) { e.Marks.Writes, e.Marks.Correctness = 0, true },
		"only-reads":           func(e *Evidence) { e.Marks.Writes = 0 },
		"untimed-lease":        func(e *Evidence) { e.Locks.untimedLease = 30e9 },
		"unjudged-writes":      func(e *Evidence) { e.Marks.Resources = never("stock") },
		"no-rival":             func(e *Evidence) { e.Marks.Several, e.Timed = 0, 0 },
		"no-common-key":        func(e *Evidence) { e.Locks.Contended = 0 },
		"instant-sections":     func(e *Evidence) { e.Marks.Reads, e.Marks.Writes, e.Marks.Sections = 0, 0, 3 },
		"control-failed":       func(e *Evidence) { e.Control.Controls, e.Control.ControlError = 20, "c1 panicked" },
		"control-passed":       func(e *Evidence) { e.Control.Controls = 20 },
		"no-grant":             func(e *Evidence) { e.Grants = 0 },
		"runs-too-short":       func(e *Evidence) { e.CutShort = 11 },
		"unknown-deadline":     func(e *Evidence) { e.Near, e.Timed = 0, 0 },
		"far-from-deadline":    func(e *Evidence) { e.Near = 0 },
	}
	if e := conclusive(); e.Inconclusive(DeadlinesHold) != nil || e.Undecided() {
		t.Fatalf("unchanged evidence shows nothing: %v", e.Inconclusive(DeadlinesHold))
	}
	for _, r := range reasons {
		t.Run(r.name, func(t *testing.T) {
			e := conclusive()
			if changes[r.name] == nil {
				t.Fatal("the row has no test")
			}
			changes[r.name](&e)
			counts := func(e Evidence, claim Claim) bool {
				got, own := e.Inconclusive(claim), r.check(&e, claim)
				return got != nil && own != nil && *got == *own
			}
			if !counts(e, DeadlinesHold) {
				t.Fatalf("the reason is %+v", e.Inconclusive(DeadlinesHold))
			}
			if want := r.when&inSweeps == 0; counts(e, CodeIsCorrect) != want {
				t.Errorf("counts in a test: %v", !want)
			}
			few := e
			few.Runs--
			waits := r.when&(afterEnoughRuns|afterEnoughRunsOfTest) != 0
			if few.Undecided() != (waits || r.when&afterMoreRuns != 0) || waits && counts(few, CodeIsCorrect) {
				t.Errorf("with one run less, undecided is %v, and the reason %+v", few.Undecided(), few.Inconclusive(CodeIsCorrect))
			}
			if want := r.when&afterEnoughRuns == 0; counts(few, DeadlinesHold) != want {
				t.Errorf("with one run less, the reason of a sweep is %+v", few.Inconclusive(DeadlinesHold))
			}
			if short := (Coverage{Evidence: few, HasFewCases: true}); short.Err("") != nil {
				t.Errorf("a property with few cases fails: %v", short.Err(""))
			}
			if e.Control.Controls, e.Control.Noticed = 1, "an update was lost"; r.when&withoutControl != 0 && counts(e, DeadlinesHold) {
				t.Error("the guess overrules the control")
			}
		})
	}
}

func TestEachReasonWhyAPassIsNoFix(t *testing.T) {
	reads := func(p *world.Process) { p.Resource("stock").Read(p.Context()) }
	cases := map[string]struct {
		saved scenario.Invariant
		code  world.Workload
		want  string
	}{
		"no-read":    {scenario.LostUpdate, func(*world.Process) {}, "reads no p.Resource"},
		"no-write":   {scenario.LostUpdate, reads, "writes to no p.Resource"},
		"no-section": {scenario.TwoHolders, reads, "enters no p.Critical"},
		"no-check":   {scenario.NoRecovery, reads, "does not call p.Eventually"},
	}
	for _, r := range savedChecks {
		c, known := cases[r.Name]
		if !known {
			t.Fatalf("%s has no test", r.Name)
		}
		sc := scenario.Plain(2, 1)
		sc.Expect = &scenario.Expect{Breaks: []scenario.Invariant{c.saved}}
		sc.Aimed = []scenario.Aimed{{Kind: scenario.CrashAfter, On: "c1", Call: "SET"}}
		h, err := runner.Run(sc, world.Do(c.code))
		if err != nil {
			t.Fatal(err)
		}
		o := &outcome.Outcome{Scenario: sc, History: h, Verdict: invariants.Check(h)}
		if missed := MissedCheck(o); missed == nil || !strings.Contains(missed.Lack, c.want) {
			t.Errorf("%s: got %+v; want %q", r.Name, missed, c.want)
		}
		var covered Coverage
		covered.Warn(Warning{Name: rules.StaleFile, Text: "stale", Unless: r.Name})
		if len(covered.warningsNamed(rules.StaleFile)) != 1 {
			t.Errorf("%s: a search that has got nowhere keeps the file", r.Name)
		}
		covered.Marks.Reads, covered.Marks.Writes, covered.Grants = 1, 1, 1
		if len(covered.warningsNamed(rules.StaleFile)) != 0 {
			t.Errorf("%s: the file is stale, although other runs get to its check", r.Name)
		}
	}
}
