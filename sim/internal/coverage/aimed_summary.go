package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage/searchplan"
)

// This file writes the lines of a summary that say which aimed faults the search has left out, and which inputs and races
// it has tried. The plan is nil if the test made no search.

// whyNotAimed has each reason why a fault is not tried, as the end of a sentence about some of them.
var whyNotAimed = []struct {
	searchplan.Reason
	text string
}{
	{searchplan.OutOfTime, "for lack of time (raise -timeout, or give -driftlock.time more)"},
	{searchplan.Capped, "the least promising, which are beyond the search's limit (-driftlock.time lifts it)"},
	{searchplan.BeyondSize, "beyond the size of a short search (-rapid.checks lifts that)"},
	{searchplan.NoRoom, "for which the space's length or edits leave no room"},
	{searchplan.Missed, "because the code did not make their call again, which is usual if it depends on timing"},
}

// skippedFaults is what a summary says about the aimed faults that were left out.
func skippedFaults(plan *searchplan.Plan) (r prose.Remarks) {
	faults := plan.Where(func(e *searchplan.Entry) bool {
		return isAboutFault(e) && (e.Fault != "" || e.Subject == searchplan.CallSite) && e.Reason != searchplan.NotAsked
	})
	skipped := func(why searchplan.Reason) []*searchplan.Entry {
		return plan.Where(func(e *searchplan.Entry) bool { return isAboutFault(e) && e.Reason == why })
	}
	for _, why := range whyNotAimed {
		left := skipped(why.Reason)
		if len(left) > 0 && left[0].Fault == "" && left[0].Subject == searchplan.Call {
			r.AddIf(true, "aimed faults %s", why.text)
		} else {
			r.AddIf(len(left) > 0, "%d of %d aimed faults, %s: at %s", len(left), len(faults), why.text, prose.Some(distinct(left, targetOf)))
		}
	}
	deep := distinct(skipped(searchplan.TooDeep), targetOf)
	ruledOut := distinct(skipped(searchplan.RuledOut), func(e *searchplan.Entry) string { return e.Fault })
	r.AddIf(len(deep) > 0, "faults at calls that the code makes only after %d other faults: %s", plan.Depth(), prose.Some(deep))
	r.AddIf(len(ruledOut) > 0, "aimed faults that the space rules out: %s", prose.Some(ruledOut))
	return append(r, distinct(skipped(searchplan.NotAsked), func(e *searchplan.Entry) string { return fault.Aimed(e.Fault).OptIn })...)
}

func isAboutFault(e *searchplan.Entry) bool {
	return e.Subject != searchplan.Work && e.Subject != searchplan.Race
}

// distinct returns the distinct texts that a function gives for some entries, in order.
func distinct(entries []*searchplan.Entry, of func(*searchplan.Entry) string) (texts []string) {
	for _, e := range entries {
		if text := of(e); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// inputsRow is what a summary says about inputs.
func inputsRow(plan *searchplan.Plan, actions *actionUse) (r prose.Remarks) {
	if plan != nil {
		r.AddIf(plan.Explored > 0, "explored in %d runs without faults", plan.Explored)
	}
	var calls []string
	for _, name := range slices.Sorted(maps.Keys(actions.Actions)) {
		skipped := prose.If(actions.SkippedActions[name] > 0, fmt.Sprintf(" (and %d skipped)", actions.SkippedActions[name]))
		calls = append(calls, fmt.Sprintf("%s=%d%s", name, actions.Actions[name], skipped))
	}
	r.AddIf(len(calls) > 0, "actions: %s", strings.Join(calls, ", "))
	return append(r, races(plan)...)
}

// races says how many of the races that runs without faults suggest were tried. Shards may have seen the same.
func races(plan *searchplan.Plan) (r prose.Remarks) {
	count := func(kind string) (tried, all int) {
		isTried := map[uint64]bool{}
		for _, e := range plan.Where(func(e *searchplan.Entry) bool { return e.Subject == searchplan.Race && e.Fault == kind }) {
			isTried[e.Call] = isTried[e.Call] || e.State == searchplan.Tried
		}
		for _, is := range isTried {
			tried += oneIf(is)
		}
		return tried, len(isTried)
	}
	tried, all := count(searchplan.Conflict)
	r.AddIf(all > 0, "%d of %d races were tried: one action was held up while another used the same data", tried, all)
	lacksRoom := func(e *searchplan.Entry) bool { return e.Fault == searchplan.Conflict && e.Reason == searchplan.NoRoom }
	r.AddIf(tried < all && len(plan.Where(lacksRoom)) > 0, "some of the other races need a longer delay than the space has, or one more user or client")
	tried, all = count(searchplan.Audited)
	r.AddIf(all > 0, "%d of %d faults inside an action were tried, with a call of every action afterwards to find damage", tried, all)
	isLeft := func(e *searchplan.Entry) bool { return e.Subject == searchplan.Race && e.Reason == searchplan.Capped }
	r.AddIf(len(plan.Where(isLeft)) > 0, "-driftlock.time tries more races and faults")
	return r
}

// targetOf names what a fault was to be aimed at.
func targetOf(e *searchplan.Entry) string {
	if e.Subject == searchplan.Machine {
		return fmt.Sprintf("%s (%s)", e.Name, e.Fault)
	}
	return e.Name
}

// LeftOut returns how many faults and races a longer search would try.
func LeftOut(plan *searchplan.Plan) int {
	limits := []searchplan.Reason{searchplan.Capped, searchplan.BeyondSize, searchplan.OutOfTime}
	return len(plan.Where(func(e *searchplan.Entry) bool {
		return e.Subject != searchplan.Work && slices.Contains(limits, e.Reason)
	}))
}
