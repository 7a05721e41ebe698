package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
)

// A lock that is taken in two steps, SETNX and EXPIRE, is never freed if a fault comes between them. A test with
// simtest.LockKeys has an invariant for that. In other tests, this file reports it as stops-working. Say c1 crashes right
// after its SETNX at 2s, and the others are still refused when they should have recovered:
//
//	the work "export" has stopped permanently: c1 set the key "lock" (job.go:12) at 2s, and the key never got its TTL
//
// Some keys are meant to have no TTL, such as the mark of a finished job. So the scenario is repeated without faults. The
// key counts only if the same SETNX is then followed by an EXPIRE, and after that by marked work.

// lostTTL returns a finding if a key that has missed its TTL keeps all clients from their work.
func (t trial) lostTTL(o *outcome.Outcome) []outcome.Finding {
	if o.IsFaultless() {
		return nil
	}
	sets := blockingSets(o)
	if len(sets) == 0 || !MustRecover(o) {
		return nil
	}
	for _, set := range sets {
		work := t.workAfterTTL(o, &set)
		isDoneSince := func(m target.Mark) bool { return m.At >= set.At && target.NamePattern(m.Name) == work }
		if work == "" || slices.ContainsFunc(o.Marks(), isDoneSince) {
			continue
		}
		text := fmt.Sprintf("the work %q has stopped permanently: %s set the key %q (%s) at %v, "+
			"and the key never got its TTL",
			work, o.Scenario.Clients[set.Client].Name, set.Key, set.Site, time.Duration(set.At))
		return []outcome.Finding{{
			Name: rules.StopsWorking, About: work, Line: set.Site, Text: text,
			Advice: "set the key and its TTL in one command: SET with NX and PX",
			At:     int64(o.Scenario.Until), LongestRecovery: t.longestRecoveryFor(o),
		}}
	}
	return nil
}

// blockingSets returns the calls of SETNX whose key nothing has changed since, and still keeps a client out when the code
// should have recovered. It leaves out the keys that the verdict follows.
func blockingSets(o *outcome.Outcome) (sets []history.Call) {
	recovered := int64(rules.RecoveredBy(&o.Scenario))
	untouched := map[string]*history.Call{} // by key
	for i := range o.History.Calls {
		switch c := &o.History.Calls[i]; {
		case c.Trip.Wrote && setsIfFree(c) && c.At < recovered:
			untouched[c.Key] = c
		case c.Trip.Wrote:
			delete(untouched, c.Key)
		}
	}
	for i := 0; i < len(o.History.Calls) && len(untouched) > 0; i++ {
		c := &o.History.Calls[i]
		set := untouched[c.Key]
		if set == nil || c.At < recovered || c.Name != set.Name || c.Result != history.Nothing {
			continue
		}
		delete(untouched, c.Key)
		if !slices.ContainsFunc(o.Verdict.KeyLifetimes, func(b invariants.KeyLifetime) bool { return b.Key == c.Key }) {
			sets = append(sets, *set)
		}
	}
	return sets
}

// setsIfFree reports whether a call is SETNX, or SET with no option but NX.
func setsIfFree(c *history.Call) bool {
	return c.Name == "SETNX" || c.Name == "SET" && strings.HasSuffix(strings.ToUpper(c.Text), " NX")
}

// guardedWork caches the results of workAfterTTL, by the call stack of the SETNX.
type guardedWork map[string]string

// workAfterTTL returns the name pattern of the work that follows a SETNX if there are no faults, provided that the key gets
// a TTL first. Otherwise it returns "". That takes one run for each call stack.
func (t trial) workAfterTTL(o *outcome.Outcome, set *history.Call) string {
	stack := set.Site + set.Trip.Callers
	if work, isKnown := t.guardedWork[stack]; isKnown {
		return work
	}
	baseline := t.aside().run(baselineOf(o))
	if baseline.History == nil {
		return ""
	}
	calls := baseline.History.Calls
	first := slices.IndexFunc(calls, func(c history.Call) bool {
		return c.Trip.Wrote && setsIfFree(&c) && c.Site+c.Trip.Callers == stack
	})
	if first < 0 { // another run may get there
		return ""
	}
	t.guardedWork[stack] = firstWorkWithTTL(calls[first], calls[first+1:])
	return t.guardedWork[stack]
}

// firstWorkWithTTL returns the name pattern of the next work of a key's client, or "" if the key has no TTL by then.
func firstWorkWithTTL(set history.Call, later []history.Call) string {
	hasTTL := false
	for _, c := range later {
		switch {
		case c.Client != set.Client:
		case c.Key == set.Key && c.Trip.Wrote && strings.Contains(c.Name, "EXPIRE"):
			hasTTL = true
		case event.IsWork(c.Name) && hasTTL:
			return target.NamePattern(c.Key)
		case event.IsWork(c.Name):
			return ""
		}
	}
	return ""
}
