package coverage

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Code marks the work that its lock protects, as with p.Critical("job-7") or p.Resource("stock").Write. A pass must say
// what it has shown about each such piece of work. This file collects the facts for that from the runs of a service.
//
// Names that differ only in a number share their facts. After 100 runs that enter "job-7" and "job-8" at job.go:31, one
// entry has Runs 100, that Line, and IsUnfenced, because a critical section has no fencing token. work.go makes a table of
// the entries.

var workAnalyzer = analyzer{
	add:      func(c *Coverage, r run) { c.MarkedWork.addWork(r) },
	warnings: func(c *Coverage) Warnings { return append(newWorkWarner(c).warnings(), c.uncheckedWarnings()...) },
}

type markedWork struct {
	Work workFacts `json:"work,omitzero"`

	// BehindTimer is a mark or an assertion that the code gets to only after a timer which outlasts the runs, or "".
	BehindTimer string `json:"behind_timer,omitzero"`
}

// WorkFacts are what the runs have shown about the marked work of one name pattern, such as "job-*". Its margins
// are in the search plan.
type WorkFacts struct {
	Runs       int    `json:"runs,omitzero"`     // that have reached it
	IsUnfenced bool   `json:"unfenced,omitzero"` // some of it has no fencing token
	IsNoticed  bool   `json:"noticed,omitzero"`  // the test would fail if its lease were taken away
	Line       string `json:"line,omitzero"`     // one that marks it

	// HasAcceptedOverlap says that two clients have done it at once, and that the test has accepted that.
	HasAcceptedOverlap bool `json:"accepted_overlap,omitzero"`
}

// workFacts are by the name pattern of the work.
type workFacts map[string]WorkFacts

// maxWorkFacts bounds the record of a shard, because names may be drawn.
const maxWorkFacts = 500

// Add merges facts into what is known about the work with a name pattern.
func (all *workFacts) Add(pattern string, f WorkFacts) {
	if _, isKnown := (*all)[pattern]; isKnown || len(*all) < maxWorkFacts {
		addAt(all, pattern, f)
	}
}

// addWork adds the facts of a run.
func (w *markedWork) addWork(r run) {
	if r.History == nil || !rules.IsService(&r.Scenario) {
		return
	}
	marks := r.Marks()
	var names []string // in the order in which the run has reached them
	byName := map[string]WorkFacts{}
	for _, m := range marks {
		facts, isKnown := byName[m.Name]
		if !isKnown {
			names = append(names, m.Name)
		}
		facts.IsUnfenced = facts.IsUnfenced || m.Kind == history.Entered || event.IsUnfencedWrite(m.Event)
		facts.Line = cmp.Or(facts.Line, m.Site)
		byName[m.Name] = facts
	}
	isCounted := map[string]bool{} // a run counts once for a pattern, however many of its names it has reached
	for _, name := range names {
		pattern, facts := target.NamePattern(name), byName[name]
		facts.Runs = oneIf(!isCounted[pattern])
		isCounted[pattern] = true
		w.Work.Add(pattern, facts)
	}
	if len(r.Accepted) > 0 {
		for _, m := range Overlapping(r.Outcome, marks) {
			w.Work.Add(target.NamePattern(m.Name), WorkFacts{HasAcceptedOverlap: true})
		}
	}
}

// Overlapping returns the marks of the work that two clients have done at once in a run, by its violations.
func Overlapping(o *outcome.Outcome, marks []target.Mark) []target.Mark {
	return slices.DeleteFunc(slices.Clone(marks), func(m target.Mark) bool {
		return !slices.ContainsFunc(o.Verdict.Violations, func(v invariants.Violation) bool {
			if v.Invariant == scenario.TwoHolders {
				return m.IsSection && v.Key == m.Name
			}
			isOfWrite := v.Invariant == scenario.LostUpdate || v.Invariant == scenario.StaleWrite
			return isOfWrite && m.Resource != "" && v.Call != nil && v.Call.Key == m.Resource
		})
	})
}
