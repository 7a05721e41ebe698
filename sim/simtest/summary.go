package simtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"driftlock/sim/story"
)

// showedNothing returns why scenarios that all passed are no evidence, or nil. Source says where they came from.
func (c *coverage) showedNothing(source string) error {
	if c.passed == 0 {
		return errors.New("no scenario ran and was judged, so the test shows nothing: ask for more with -rapid.checks")
	}
	nothing := func(what, cure string) error {
		return fmt.Errorf("%s in %d scenarios (%s), so the test shows nothing. %s", what, c.passed, source, cure)
	}
	if c.grants == 0 && c.refusal != "" {
		return nothing("no lock was granted", "The last error: "+c.refusal)
	}
	if c.unknownDial != "" && c.commands+c.grants == 0 {
		return nothing("no request reached a server", "The error: "+c.unknownDial)
	}
	for _, pattern := range c.rules.LockKeys {
		if !c.patterns[pattern] {
			return nothing(fmt.Sprintf("no client held a key that matches LockKeys(%q)", pattern), c.suggestion())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.resources)) {
		if !c.resources[name] {
			return nothing(fmt.Sprintf("no write to p.Resource(%q) could be judged", name),
				"Its writers had no lock that the simulator knows. "+c.suggestion())
		}
	}
	const noAccident = 20 // scenarios
	if len(c.resources) > 0 && c.several == 0 && c.passed >= noAccident {
		return nothing("the writer of a p.Resource had no rival", "Give the space more clients: Clients(2, 3).")
	}
	judgedByKeys := len(c.resources) > 0 && len(c.rules.LockKeys) > 0
	if judgedByKeys && c.contended == 0 && c.passed >= noAccident {
		return nothing("no two clients competed for one lock key", "The writers of a resource must lock the same key.")
	}
	if c.cutOff > 0 && c.writes+c.sections == 0 && c.passed >= noAccident {
		return nothing("the run ended before the code wrote to its p.Resource", "Give the space a longer Length.")
	}
	if c.rules.Correctness && c.writes+c.sections == 0 {
		return nothing("ForCorrectness found no write to pause", "Call p.Resource(name).Write where the code writes.")
	}
	if c.sections > 0 && c.lasted == 0 && c.writes == 0 {
		return nothing("no critical section took any time", "Let the work in it sleep for as long as it really takes.")
	}
	return nil
}

// suggestion returns the line that would tell the simulator about the code's lock.
func (c *coverage) suggestion() string {
	const critical = "mark the work that the lock protects:\n\n\tdefer p.Critical(\"work\")()\n"
	if len(c.candidate) == 0 {
		return "The code set no key with SET NX and a TTL. " +
			"Take p.Lock(), name the lock with the option simtest.LockKeys, or " + critical
	}
	var patterns []string
	for key := range c.candidate {
		if i := strings.LastIndexAny(key, ":/-_"); i > 0 && len(c.candidate) > 3 {
			key = key[:i+1] + "*"
		}
		patterns = append(patterns, strconv.Quote(key))
	}
	slices.Sort(patterns)
	patterns = slices.Compact(patterns)
	return fmt.Sprintf("The code set these keys with SET NX and a TTL. Pass those that are locks as an option:\n\n"+
		"\tsimtest.LockKeys(%s)\n\nOr %s", strings.Join(patterns[:min(len(patterns), 5)], ", "), critical)
}

// log logs the summary. That of a weak pass is printed without -v too.
func (c *coverage) log(t *testing.T, source string) {
	t.Helper()
	if c.contended == 0 {
		announce(t, c.summary(source))
	} else {
		t.Log(c.summary(source))
	}
}

// summary returns what the scenarios covered, and what they did not.
func (c *coverage) summary(source string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d scenarios passed (%s)\n", c.passed, source)
	list := func(head string, texts ...string) {
		for _, text := range texts {
			story.Para(&b, fmt.Sprintf("%-11s", head), text) // a Builder takes everything
			head = ""
		}
	}
	list("Covered:", c.covered()...)
	list("Not tried:", c.notTried()...)
	list("Note:", c.notes()...)
	return strings.TrimSuffix(b.String(), "\n")
}

// remarks are the lines of one part of a summary.
type remarks []string

func (r *remarks) addIf(applies bool, format string, args ...any) {
	if applies {
		*r = append(*r, fmt.Sprintf(format, args...))
	}
}

// onlySections reports whether all leases were critical sections, whose deadlines are not known.
func (c *coverage) onlySections() bool {
	return c.sections > 0 && c.grants == c.sections && c.expired == 0
}

func (c *coverage) covered() (r remarks) {
	r.addIf(c.grants > 0 && !c.onlySections(), "%d grants; %d leases reached their deadline", c.grants, c.expired)
	r.addIf(c.sections > 0, "%d critical sections", c.sections)
	r.addIf(c.grants > 0, "contention in %d scenarios; clock drift in %d", c.contended, c.drifted)
	r.addIf(c.writes > 0, "%d writes to a resource; %d refused for an old fencing token", c.writes, c.refused)
	r.addIf(c.commands > 0, "%d requests of the code's own Redis clients", c.commands)
	var struck []string
	for _, class := range slices.Sorted(maps.Keys(c.struck)) {
		struck = append(struck, fmt.Sprintf("%s=%d", class, c.struck[class]))
	}
	r.addIf(len(struck) > 0, "scenarios in which a fault struck a holder: %s", strings.Join(struck, ", "))
	return r
}

func (c *coverage) notTried() (r remarks) {
	missed := slices.DeleteFunc(
		[]string{"pause", "suspend", "death", "step", "loss", "partition", "server-crash", "server-step"},
		func(class string) bool { return c.struck[class] > 0 })
	r.addIf(c.grants > 0 && len(missed) > 0, "these faults on a holder: %s", strings.Join(missed, ", "))
	r.addIf(c.code && !c.rules.Correctness, "a pause between the last check and a write (simtest.ForCorrectness)")
	r.addIf(c.code && !OnMachines(), `package time did not drift (it does under "replay test")`)
	r.addIf(c.withstood, "faults that no lock withstands, such as a server that loses live keys")
	r.addIf(len(c.rules.Allowed) > 0, "commands that are not simulated: %s", strings.Join(c.rules.Allowed, ", "))
	return r
}

func (c *coverage) notes() (r remarks) {
	locks := c.grants > 0
	r.addIf(c.unknownDial != "", "%s", c.unknownDial)
	r.addIf(!locks && c.commands == 0, "The code asked for no lock.")
	r.addIf(!locks && c.commands > 0, "No lock is known, so only the test's own checks were made. "+
		"See simtest.LockKeys and p.Critical.")
	r.addIf(c.unfit > 0, "%d more scenarios were not judged, because they were drawn for other TTLs than the code's: "+
		"set the space's TTL.", c.unfit)
	r.addIf(c.excused > 0, "In %d scenarios, servers lost their fencing tokens, and stale writes were excused.",
		c.excused)
	r.addIf(c.short > 0, "%d scenarios were shorter than the TTL of a key. If that is a lock, set the space's TTL.",
		c.short)
	r.addIf(15*c.waited > c.passed, "In %d scenarios a client still waited for a lock at the end: is there a deadlock?",
		c.waited)
	r.addIf(locks && c.contended == 0, "No two clients wanted the same lock.")
	r.addIf(locks && c.expired == 0 && !c.onlySections(),
		"No lock was lost: let the work take longer, or try sim.Faulty().")
	r.addIf(locks && c.code && c.writes+c.sections == 0, "The code wrote to no p.Resource and entered no p.Critical, "+
		"so only the test's own checks can notice two clients that work at the same time.")
	return r
}
