package search

import (
	"errors"
	"maps"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search/aim"
	"driftlock/sim/scenario"
)

// This file makes the negative control, which shows that a test that has passed could have failed. It runs the code with its
// lock taken away: each client gets Redis servers of its own, so c1 and c2 both acquire at once. A test that notices nothing
// then could not have seen a broken lock either. Hosts and peers stay in reach, because the clients need them for more than a lock.
//
// That also takes away a queue in Redis, and with it the work. So work that is left unnoticed gets a second control, in which
// the servers are shared, and the lease expires as the work begins.

// These limit what a control costs that notices nothing. It ends earlier when the test has noticed each piece of work.
const (
	controlRuns  = 20
	unmarkedRuns = 4 // for code without a resource or a section, which the control can't fail
	expiryRuns   = 4 // of the second control, for each piece of work: each of two clients holds the lease, alone and with its rival
)

// HasControl reports whether a pass in a scenario is to be followed by the control.
func HasControl(j judge.Judge, sc *scenario.Scenario) bool {
	if !j.HasWorkload() {
		return false
	}
	if j.Config().Control == config.ByDefault {
		return rules.IsService(sc) && target.HasRivals(sc) // a single client has servers of its own anyway
	}
	return j.Config().Control == config.On
}

// A control is the negative control of one search.
type control struct {
	judge    judge.Judge
	coverage *coverage.Coverage // has the marked work by its name pattern, which is a name without its numbers, and gets what the runs show
	aimed    *aim.Strategy      // knows the inputs that lead to each piece of work; nil without an aimed search

	faultFree func(seed uint64, machines int64) scenario.Scenario
	random    func(space.Drawer) scenario.Scenario
}

// Control makes the control's runs, if the test is to have them, and adds them to the coverage.
func (s *Search) Control() error {
	if sc := s.FaultFreeScenario(0, 2); !HasControl(s.judge, &sc) {
		return nil
	}
	s.Coverage.SkippedControl.LacksControl = s.Coverage.LocksElsewhere()
	if s.Coverage.SkippedControl.LacksControl {
		return nil
	}
	c := control{judge: s.judge, coverage: &s.Coverage, aimed: s.aimed, faultFree: s.FaultFreeScenario, random: s.Draw}
	if err := c.runApart(); err != nil {
		return err
	}
	for _, pattern := range c.unnoticed() {
		if err := c.runWithExpiry(pattern); err != nil {
			return err
		}
	}
	return nil
}

// runApart makes the runs in which each client has servers of its own.
func (c control) runApart() error {
	for n := range uint64(controlRuns) {
		if c.coverage.Control.Noticed != "" && len(c.unnoticed()) == 0 {
			break
		}
		if !c.coverage.Marks.HasMarks() && n >= unmarkedRuns {
			break
		}
		o, err := ControlRun(c.judge, c.scenario(n), &c.coverage.Evidence)
		if err != nil {
			return err
		}
		c.noteNoticed(o)
	}
	return nil
}

// scenario returns that of the nth run. Every second scenario is random, and the others have no faults.
func (c control) scenario(n uint64) scenario.Scenario {
	if n%2 == 1 {
		return c.random(space.Seeded(n))
	}
	sc := c.faultFree(n, int64(2+n%4))
	if n%4 == 0 && c.aimed != nil { // the inputs of a seed may lead to no work
		sc.Inputs = c.aimed.InputsOfWork(int(n / 4))
	}
	return sc
}

// unnoticed returns the name patterns of the work that no run of the control has noticed yet.
func (c control) unnoticed() (patterns []string) {
	work := c.coverage.MarkedWork.Work
	for _, pattern := range slices.Sorted(maps.Keys(work)) {
		if !work[pattern].IsNoticed && c.aimed != nil && c.aimed.IsFirstName(pattern) {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// noteNoticed notes the work that the test has noticed in a run. A check of the test's own may be about any work.
func (c control) noteNoticed(o *outcome.Outcome) {
	if o.History == nil || !rules.IsService(&o.Scenario) {
		return
	}
	marks, shared := o.Marks(), writtenTogether(o.History)
	noticed := coverage.Overlapping(o, marks)
	for _, m := range marks {
		if slices.Contains(shared, m.Resource) {
			noticed = append(noticed, m)
		}
	}
	for pattern := range c.coverage.MarkedWork.Work {
		isThatWork := func(m target.Mark) bool {
			return target.NamePattern(m.Name) == pattern || c.aimed != nil && c.aimed.Marks(m.Stack, pattern)
		}
		if failsOwnCheck(o) || slices.ContainsFunc(noticed, isThatWork) {
			c.coverage.MarkedWork.Work.Add(pattern, coverage.WorkFacts{IsNoticed: true})
		}
	}
}

// runWithExpiry makes the second control for one piece of work. It takes three runs: the first finds when the holder begins
// the work. In the second, a rival starts at that moment, and the test must notice nothing, or else no lease keeps the two
// apart. In the third, all other clocks also jump far ahead, so that the lease expires, and the test should notice.
func (c control) runWithExpiry(pattern string) error {
	for seed := range uint64(expiryRuns) {
		sc := c.faultFree(seed+1, 2)
		sc.Inputs = c.aimed.InputsOfPattern(pattern)
		if !target.HasRivals(&sc) || c.coverage.MarkedWork.Work[pattern].IsNoticed {
			return nil
		}
		holder := int(seed % 2)
		rival := &sc.Clients[1-holder]
		if seed < expiryRuns/2 { // or else the holder needs its rival
			rival.Start = target.FaultsEnd(&sc)
		}
		alone, err := runInControl(c.judge, sc, false)
		if err != nil {
			return err
		}
		begins, ok := beginningOf(alone, pattern, holder)
		if !ok {
			continue
		}

		rival.Start = min(rival.Start, begins+1)
		if together, err := runInControl(c.judge, sc, false); err != nil || notices(together, true) != "" {
			return err
		}

		expired, err := runInControl(c.judge, target.WithTimeSkipped(sc, holder, begins+1, target.Ages), false)
		if err != nil {
			return err
		}
		c.coverage.Control.Noticed = max(c.coverage.Control.Noticed, notices(expired, true))
		c.noteNoticed(expired)
	}
	return nil
}

// beginningOf returns when a client first begins some work in a run.
func beginningOf(o *outcome.Outcome, pattern string, client int) (_ clock.Duration, ok bool) {
	if o.History == nil {
		return 0, false
	}
	for _, m := range o.Marks() {
		if int(m.Client) != client || target.NamePattern(m.Name) != pattern || m.At >= rules.RecoveryFrom(&o.Scenario) {
			continue
		}
		if m.Kind == history.Used && event.ReadStep(m.Event) > 0 {
			return clock.Duration(o.History.Event(event.ReadStep(m.Event)).At), true
		}
		return clock.Duration(m.At), true
	}
	return 0, false
}

// ControlRun runs a scenario with the clients apart, adds the result to e, and returns the run.
func ControlRun(j judge.Judge, sc scenario.Scenario, e *coverage.Evidence) (*outcome.Outcome, error) {
	o, err := runInControl(j, sc, true)
	if err != nil {
		return o, err
	}
	e.Control.Controls++
	e.Control.Noticed = max(e.Control.Noticed, notices(o, e.Marks.HasMarks()))
	hasError := o.Err != nil && o.Kind != outcome.Misused
	hasAborted := o.Kind == outcome.Unsimulated || o.Kind == outcome.Panicked || o.Kind == outcome.Quit
	if hasError || hasAborted {
		e.Control.ControlError = max(e.Control.ControlError, report.Title(o, "in the control"))
	}
	return o, nil
}

// runInControl makes a run that may well fail. It returns an error if that can't be taken back.
func runInControl(j judge.Judge, sc scenario.Scenario, isApart bool) (*outcome.Outcome, error) {
	o := j.Try(sc, judge.How{Apart: isApart, SparesTest: true})
	if o.HasFailedTest() {
		return o, errors.New("the code called t.Errorf or t.Fatal during the negative control, in which its lock is taken " +
			"away so that the test should notice. It did, but that has failed t. " +
			"Call p.Fatalf instead, or pass the option simtest.Control(false)")
	}
	if o.Kind == outcome.Interrupted {
		return o, errors.New(report.Of(o, "in the negative control", nil))
	}
	j.Excuse(o, rules.InControl)
	return o, nil
}
