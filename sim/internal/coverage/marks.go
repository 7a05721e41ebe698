package coverage

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
)

// Code marks the work that its lock protects, with p.Critical or p.Resource. A mark is worth nothing unless two clients
// could be caught in it at once. For example, a critical section that contains no sleep and no request takes no
// simulated time, so it can't overlap another one. This file counts the marks, and finds such cases:
//
//	no critical section took any time in 100 scenarios (drawn by rapid), so the test is inconclusive.

var markAnalyzer = analyzer{observe: func(e *Evidence, r run) { e.Marks.addMarks(r) }}

// marks are those of the random scenarios.
type marks struct {
	Reads    int `json:"reads,omitzero"` // of a resource
	Writes   int `json:"writes,omitzero"`
	Sections int `json:"sections,omitzero"` // critical ones
	Lasted   int `json:"lasted,omitzero"`   // those that took time
	Several  int `json:"several,omitzero"`  // runs with more than one client
	CutOff   int `json:"cut_off,omitzero"`  // runs that ended before the code's first mark, and it tried to write afterwards

	SharesSections bool `json:"shares_sections,omitzero"` // a critical section may have several holders

	Resources   map[string]bool `json:"resources,omitzero"` // whether some run could judge the writes to each
	Correctness bool            `json:"correctness,omitzero"`

	LockMayBreak bool `json:"lock_may_break,omitzero"`
}

func (e *marks) addMarks(r run) {
	if r.isAimed {
		return
	}
	h, entered := r.History, map[event.Section]int64{}
	for i := range h.All {
		switch x := &h.All[i]; x.Kind {
		case history.Entered:
			e.Sections++
			e.SharesSections = e.SharesSections || event.SectionLimit(h, x) > 1
			entered[event.SectionOf(x)] = x.At
		case history.Left:
			e.Lasted += oneIf(x.At > entered[event.SectionOf(x)])
			delete(entered, event.SectionOf(x))
		case history.Looked:
			e.Reads++
		case history.Stored:
			e.Writes++
		case history.Used:
			e.Writes++
			name := h.Text(event.Resource(x))
			addAt(&e.Resources, name, !slices.Contains(r.Verdict.Unjudged, name))
		}
	}
	e.Lasted += len(entered) // until the end
	e.Several += oneIf(target.HasRivals(&h.Scenario))
	e.CutOff += oneIf(r.AfterEnd.Wrote && !e.HasMarks())
	e.Correctness, e.LockMayBreak = r.Config.Correctness, r.Config.LetsLockBreak(&r.Scenario)
}

// HasMarks reports whether the code has a resource or a section.
func (e *marks) HasMarks() bool { return e.Writes+e.Sections > 0 }

// ChecksWork reports whether a run has got to a mark or an assertion.
func (e *Evidence) ChecksWork() bool { return e.Marks.HasMarks() || len(e.Assertions.Asserted) > 0 }

func endedBeforeWrite(e *Evidence, claim Claim) *Inconclusive {
	return because(e.Marks.CutOff > 0 && !e.Marks.HasMarks(), "the run ended before the code wrote to its p.Resource", longerRuns[claim])
}

func nothingToPause(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Marks.Correctness && !e.ChecksWork(),
		"ForCorrectness found no write to pause", "Call p.Resource(name).Write or p.Assert where the code writes.")
}

func onlyLockChecked(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Marks.LockMayBreak && !e.ChecksWork(), "LockMayBreak leaves only the work to check, but none was checked",
		"State what must hold with p.Assert, or mark the work with p.Resource or p.Critical.")
}

func onlyReads(e *Evidence, _ Claim) *Inconclusive {
	restsOnOwnChecks := e.Marks.Sections == 0 && e.Control.Noticed != ""
	return because(e.Marks.Reads > 0 && e.Marks.Writes == 0 && !restsOnOwnChecks,
		"the code read a p.Resource, but never wrote to one", "Is every write refused, or does it fail?")
}

func unjudgedWrites(e *Evidence, _ Claim) *Inconclusive {
	resource, found := firstFalse(e.Marks.Resources)
	return because(found, fmt.Sprintf("no write to p.Resource(%q) could be checked", resource),
		e.ifMute()+"Its writers had no lock that the simulator knows, and did not Read it first. "+e.suggestion())
}

func noRival(e *Evidence, claim Claim) *Inconclusive {
	needsRival := claim == CodeIsCorrect || e.Timed == 0 // a deadline that is known can be judged without one
	return because(len(e.Marks.Resources) > 0 && e.Marks.Several == 0 && needsRival,
		"the writer of a p.Resource had no other client to compete with", "Run more clients, as with Clients(2, 3).")
}

func instantSections(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Marks.Sections > 0 && e.Marks.Lasted == 0 && e.Marks.Writes == 0,
		"no critical section took any time", "Let the work in it sleep for as long as it really takes.")
}
