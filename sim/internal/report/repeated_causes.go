package report

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// This file merges equal causes. The count has a row of its own, because users paste a cause into simtest.Accept.

// withDistinctCauses returns an explanation that has each cause once. Why may be nil.
func withDistinctCauses(why *findcause.Explanation) *findcause.Explanation {
	if why == nil {
		return nil
	}
	merged := *why
	merged.Causes, merged.Settings = nil, nil
	for _, cause := range why.Causes {
		if !slices.Contains(merged.Causes, cause) {
			merged.Causes = append(merged.Causes, cause)
		}
	}
	return &merged
}

// withRepeatedCauses adds a row after the causes that says how often each has occurred, if more than once. Why may be nil.
func withRepeatedCauses(rows prose.Rows, o *outcome.Outcome, why *findcause.Explanation) prose.Rows {
	if why == nil || len(why.Causes) == 0 {
		return rows
	}
	var texts []string
	distinct := withDistinctCauses(why).Causes
	for i, cause := range distinct {
		times := len(slices.DeleteFunc(slices.Clone(why.Causes), func(other string) bool { return other != cause }))
		if times == 1 {
			continue
		}
		subject := "that fault"
		if len(distinct) > 1 {
			subject = fmt.Sprintf("fault %d of those", i+1)
		}
		isOfNetwork := slices.ContainsFunc(o.Located().Aimed, func(a scenario.Aimed) bool {
			kinds := []scenario.AimedKind{fault.LateRequest, fault.LostRequest, fault.LateReply, fault.LostReply}
			return a.Says() == cause && slices.Contains(kinds, a.Kind)
		})
		text := fmt.Sprintf("%s was injected %d times", subject, times)
		texts = append(texts, text+prose.If(isOfNetwork, ", as it can in one outage"))
	}
	last := slices.IndexFunc(rows, func(r prose.Row) bool { return slices.Contains(r.Texts, distinct[len(distinct)-1]) })
	return slices.Insert(rows, last+1, prose.RowOf("Times:", texts...))
}
