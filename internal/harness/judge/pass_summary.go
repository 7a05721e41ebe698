package judge

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/internal/simdata/arith"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/rules"
	"driftlock/sim/scenario"
	"driftlock/sim/story"
)

// Err returns why the scenarios are no evidence, or nil. Source says where they came from.
func (c *Coverage) Err(source string) error {
	err := c.lackOfEvidence(source)
	if cuts := c.Cuts(); err != nil && len(cuts) > 0 {
		return fmt.Errorf("%w\n%v", err, cuts)
	}
	return err
}

// Cuts returns the warnings that say that time has cut the search, and why it was slow. They also belong to a failure.
func (c *Coverage) Cuts() Warnings {
	return c.warningsNamed(rules.TimeCut, rules.BudgetCut, rules.BusyLoop)
}

func (c *Coverage) lackOfEvidence(source string) error {
	if c.Runs == 0 {
		return errors.New("no scenario ran and was judged, so the test shows nothing: ask for more with -rapid.checks")
	}
	if s := c.Inconclusive(CodeIsCorrect); s != nil {
		return fmt.Errorf("%s in %d scenarios (%s), so the test shows nothing. %s", s.What, c.Runs, source, s.Cure)
	}
	if err := c.unreachedError(source); err != nil {
		return err
	}
	return c.marginError()
}

// Weak reports whether the pass rests on the test's own checks alone.
func (c *Coverage) Weak() bool { return c.Contended == 0 }

// Summary returns what the scenarios covered, and what they did not.
func (c *Coverage) Summary(source string) string {
	return strings.TrimSpace(c.SummaryWithoutWarnings(source) + "\n" + c.Warnings().String())
}

// SummaryWithoutWarnings is for a caller that prints those apart.
func (c *Coverage) SummaryWithoutWarnings(source string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d scenarios passed (%s)\n", c.Runs, source)
	c.covered().write(&b, "Covered:")
	c.inputCoverage().write(&b, "Inputs:")
	c.modelSummary().write(&b, "Model:")
	c.sometimes().write(&b, "Sometimes:")
	c.workSummary().write(&b, "Work:")
	c.driftMargin().write(&b, "Margin:")
	c.control().write(&b, "Control:")
	c.acceptedFailures().write(&b, "Accepted:")
	c.excusedRuns().write(&b, "Excused:")
	c.notTried().write(&b, "Not tried:")
	c.notes().write(&b, "Note:")
	return strings.TrimSuffix(b.String(), "\n")
}

// Extent returns what a search with failures has tried, and what it has not.
func (c *Coverage) Extent(source string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "in all, %d random scenarios passed and %d failed (%s)\n", c.Runs, c.Failed, source)
	c.aimedCoverage().write(&b, "Covered:")
	left := c.skipped()
	if c.Stopped {
		left = remarks{"the rest of the search, in each process that had a failure after which it can't go on"}
	}
	left.write(&b, "Not tried:")
	b.WriteString(c.Cuts().String())
	return strings.TrimSuffix(b.String(), "\n")
}

// remarks are the lines of one part of a summary.
type remarks []string

func (r *remarks) addIf(applies bool, format string, args ...any) {
	if applies {
		*r = append(*r, fmt.Sprintf(format, args...))
	}
}

func (r remarks) write(b *strings.Builder, head string) {
	for _, text := range r {
		story.Para(b, fmt.Sprintf("%-11s", head), text) // a Builder takes everything
		head = ""
	}
}

// mayLock reports whether the code has a lock, marks work that needs one, or uses a key as a lock does.
func (c *Coverage) mayLock() bool {
	return c.Grants > 0 || c.marks() || c.Retaken > 0 || c.Noticed != "" && len(c.Candidates) > 0 || !c.Code
}

// isIdle reports whether the code has done nothing that the simulator sees.
func (c *Coverage) isIdle() bool { return !c.mayLock() && c.Commands+c.Requests+c.Reads == 0 }

func (c *Coverage) acceptedFailures() (r remarks) {
	for n, known := range c.Known {
		r.addIf(c.Accepted[n] > 0, "%s occurred in %d runs", describe(known), c.Accepted[n])
	}
	for _, w := range c.allWarnings() {
		r.addIf(c.allows(w), "%s [%s]", w.Text, w.Allowance())
	}
	return r
}

// excusedRuns counts the failed runs that each rule has excused. The control has a line of its own.
func (c *Coverage) excusedRuns() (r remarks) {
	for _, rule := range slices.Sorted(maps.Keys(c.FailedRuns.Excused)) {
		r.addIf(rule != rules.Excuses[rules.InControl].Name, "failed runs by the rule %s: %d", rule, c.FailedRuns.Excused[rule])
	}
	return r
}

// onlySections reports whether all leases were critical sections, whose deadlines are not known.
func (c *Coverage) onlySections() bool {
	return c.Sections > 0 && c.Grants == c.Sections && c.Expired == 0
}

func (c *Coverage) covered() (r remarks) {
	r.addIf(c.Grants > 0 && !c.onlySections(), "%d grants, of which %d reached their deadline", c.Grants, c.Expired)
	r = append(r, c.aimedCoverage()...)
	r.addIf(c.Sections > 0, "%d critical sections", c.Sections)
	r.addIf(c.Grants > 0, "contention in %d scenarios; clock drift in %d", c.Contended, c.Drifted)
	r.addIf(c.Writes > 0 && c.Refused == 0, "%d writes to a resource", c.Writes)
	r.addIf(c.Writes > 0 && c.Refused > 0, "%d writes to a resource; %d refused for an old fencing token", c.Writes, c.Refused)
	r.addIf(c.Commands > 0, "%d requests of the code's own Redis clients in the random scenarios", c.Commands)
	r.addIf(c.Requests > 0, "%d requests between machines in the random scenarios", c.Requests)
	r.addIf(c.Service && c.Skew > 0, "wall clocks up to %s apart (Skew on the space sets that)",
		scenario.Span(clock.Duration(arith.RoundNearest(int64(c.Skew), 3))))
	var struck []string
	for class, n := range c.Struck {
		struck = append(struck, fmt.Sprintf("%s=%d", strings.Replace(class, fault.Step, "clock-step", 1), n))
	}
	slices.Sort(struck)
	r.addIf(len(struck) > 0, "scenarios in which a fault struck a holder: %s", strings.Join(struck, ", "))
	return r
}

func (c *Coverage) control() (r remarks) {
	if !c.mayLock() {
		return nil
	}
	r.addIf(c.Noticed != "", "without its lock the test would fail: %s", c.Noticed)
	passed := c.Noticed == "" && c.Controls > 0
	r.addIf(passed && c.UsedStore == "", "without a lock the test passes too, so it shows nothing about one")
	r.addIf(passed && c.UsedStore != "", "with a Redis server for each client the test passes too, so it shows nothing about "+
		"a lock there. What %s does to keep them apart was not taken away", c.UsedStore)
	return r
}

// some lists the first names.
func some(names []string) string {
	const shown = 12
	if len(names) > shown {
		return fmt.Sprintf("%s, and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

// faultPhrases puts the classes of faults on a holder into words. A bare "step" could be one of a run or of a client.
var faultPhrases = strings.NewReplacer(
	"server-step", "a step of a server's clock",
	"step", "a step of its clock",
	"server-", "a server's ",
	"client-", "a client's ",
)

// skipped is what the search has left out of its own plan.
func (c *Coverage) skipped() (r remarks) {
	r = c.skippedFaults()
	r.addIf(c.Undrawn > 0, "%d of %d random scenarios, for lack of time", c.Undrawn, c.Undrawn+c.Runs+c.Mismatched+c.Failed)
	return r
}

func (c *Coverage) notTried() (r remarks) {
	r = c.skipped()
	r.addIf(c.Code && !c.Service, "restarts, shutdowns and recovery after faults (sim.Service)")
	missed := slices.DeleteFunc(
		[]string{"pause", "suspend", "client-crash", "step", "loss", "partition", "server-crash", "server-step"},
		func(class string) bool {
			return c.Struck[class] > 0 || c.Service && class == "suspend" || c.UsedRedis == 0 && strings.HasPrefix(class, "server-")
		})
	r.addIf(c.Grants > 0 && len(missed) > 0, "these faults on a holder: %s", faultPhrases.Replace(strings.Join(missed, ", ")))
	r = append(r, c.Timers.unfired(c.isIdle() || c.checksNothing())...)
	r.addIf(c.LacksSuspends, `suspends, during which the monotonic clock stops (With("suspend"))`)
	r.addIf(c.Code && c.mayLock() && !c.Correctness, "a pause between the last check and a write (simtest.ForCorrectness)")
	r.addIf(c.Code && !c.OnMachines, `package time did not drift (it does under "go tool replay test")`)
	r.addIf(c.Code && c.Service && !c.OnMachines,
		`preemptions, and readings that differ within one instant ("replay test" has them, except at atomics)`)
	r.addIf(c.Code && c.Service && c.OnMachines, "preemptions at atomics (package sync/atomic)")
	r.addIf(c.Withstood && c.mayLock() && c.UsedRedis > 0, "faults that no lock withstands, such as a server that loses live keys")
	r.addIf(c.Withstood && !c.mayLock() && c.Commands > 0, "a server that loses keys and is back at once")
	r.addIf(len(c.Allowed) > 0, "commands that are not simulated: %s", strings.Join(c.Allowed, ", "))
	return r
}

func (c *Coverage) notes() (r remarks) {
	locks := c.Grants > 0
	r.addIf(c.unreachable() != "", "%s", c.unreachable())
	r.addIf(!locks && c.mayLock() && c.Commands > 0 && !c.marks(), "No lock is known, so only the test's own checks were made. "+
		"See simtest.LockKeys and p.Critical.")
	r.addIf(!locks && c.Commands > 0 && c.marks(), "No lock is known, so only the marked work was checked, and not who "+
		"owns a key. See simtest.LockKeys.")
	r.addIf(len(c.Registries) > 0, "Each program also had its own copy of the package variables of %s, "+
		"so that their registrations did not collide.", some(c.Registries))
	r.addIf(c.Mismatched > 0, "%d more scenarios were not judged, because they were drawn for other TTLs than the code's: "+
		"set the space's TTL.", c.Mismatched)
	r.addIf(c.Undecided(), "%d scenarios are too few to tell whether the test shows anything: run at least %d.",
		c.Runs, EnoughRuns)
	r.addIf(c.Excused > 0, "In %d scenarios, servers lost their fencing tokens, and stale writes were excused.",
		c.Excused)
	r.addIf(c.Short > 0 && c.mayLock(), "%d scenarios were shorter than the TTL of a key. If that is a lock, set the space's TTL.",
		c.Short)
	r.addIf(c.LongKey != "", "The key %s, and the runs were stretched to that. If the lease is shorter, set the space's TTL.", c.LongKey)
	r.addIf(15*c.Waited > c.Runs, "In %d scenarios a client still waited for a lock at the end: is there a deadlock?",
		c.Waited)
	r.addIf(locks && c.Contended == 0, "No two clients wanted the same lock.")
	r.addIf(locks && c.Expired == 0 && !c.onlySections() && c.margin() == nil,
		"No lock was lost: let the work take longer.")
	r.addIf(locks && c.Code && !c.marks(), "The code wrote to no p.Resource and entered no p.Critical, "+
		"so only the test's own checks can notice two clients that work at the same time.")
	return r
}
