package coverage

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage/searchplan"
)

// This file writes the rows of a summary that only count what has happened in the runs:
//
//	Tried:     356 aimed runs, 6710 grants (5 reached their deadline)
//	Covered:   42 aimed faults, 3 targeted calls, 3 outages, 1 deploy

// counts are numbers with what they count, in the singular.
type counts []struct {
	n    int
	noun string
}

// line lists the counts that are not 0. It is empty if all are.
func (all counts) line() (r prose.Remarks) {
	var texts []string
	for _, c := range all {
		if c.n > 0 {
			texts = append(texts, counted(c.n, c.noun))
		}
	}
	r.AddIf(len(texts) > 0, "%s", strings.Join(texts, ", "))
	return r
}

// counted returns a number with its noun, such as "1 run" or "2 runs".
func counted(n int, noun string) string { return fmt.Sprint(n, " ", noun, prose.If(n != 1, "s")) }

// triedRow has the few counts that every summary shows.
func triedRow(c *Coverage) (r prose.Remarks) {
	parts := counts{{c.Aimed, "aimed run"}, {c.Peers.Splits, "peer split"}}.line()
	knowsDeadlines := !c.Code || c.UsesLock || c.Locks.UsesHolds || !c.onlySections()
	parts.AddIf(c.Grants > 0 && knowsDeadlines, "%s (%d reached their deadline)", counted(c.Grants, "grant"), c.Expired)
	parts.AddIf(LeftOut(c.Plan) > 0, "%d planned faults were left out", LeftOut(c.Plan))
	r.AddIf(len(parts) > 0, "%s", strings.Join(parts, ", "))
	return r
}

// coveredRow has the other counts.
func coveredRow(c *Coverage) prose.Remarks {
	model := c.Models.Model.Sum()
	r := slices.Concat(aimedCounts(c).line(), counts{
		{c.Marks.Sections, "critical section"},
		{c.Marks.Writes, "write"},
		{c.Refused, "refused stale write"},
		{c.Traffic.Commands, "Redis request"},
		{c.Traffic.FakeCalls, "fake call"},
		{c.Traffic.Requests, "network request"},
		{model.Calls, "model call"},
		{model.Unknown, "Unknown outcome"},
	}.line())
	r.AddIf(c.Grants > 0, "contention in %d scenarios; clock drift in %d", c.Locks.Contended, c.Drifted)
	r.AddIf(c.Service && c.Skew > 0,
		"wall clocks up to %s apart (Skew%s sets that)",
		arith.Span(clock.Duration(arith.RoundNearest(int64(c.Skew), 3))), prose.If(!c.IsInSuite, " on the space"))
	var faults []string
	for class, n := range c.Injected {
		faults = append(faults, fmt.Sprintf("%s=%d", className(class), n))
	}
	slices.Sort(faults)
	r.AddIf(len(faults) > 0, "scenarios by fault on a holder: %s", strings.Join(faults, ", "))
	return r
}

// aimedCounts counts what the aimed search has tried.
func aimedCounts(c *Coverage) counts {
	calls, callSites, faults := map[uint64]bool{}, map[string]bool{}, 0
	for _, e := range c.Plan.Where(func(e *searchplan.Entry) bool { return e.Injected > 0 }) {
		if e.Subject == searchplan.CallSite {
			callSites[e.Name] = true
			continue
		}
		calls[e.Call] = true
		faults++
	}
	runsWith := func(kind string) int {
		return len(c.Plan.Where(func(e *searchplan.Entry) bool { return e.Fault == kind && e.State == searchplan.Tried }))
	}
	return counts{
		{faults, "aimed fault"},
		{len(calls), "targeted call"},
		{len(callSites), "preempted place"},
		{runsWith(searchplan.ServiceOutage), "outage"},
		{runsWith(searchplan.Deploy), "deploy"},
		{runsWith(searchplan.QuickRestart), "quick restart"},
		{c.RivalReruns, "rival rerun"},
	}
}
