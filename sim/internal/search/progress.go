package search

import (
	"fmt"

	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/report/progress"
)

// stage says how far the search is.
func (r *phases) stage() progress.Stage {
	stage := r.usualStage()
	if r.config.HasWorkers {
		stage.Text = "in this process alone, " + stage.Text
	}
	if r.budget.given > 0 {
		stage.RunsLeft, stage.Ends = 0, r.budget.Extra
	}
	return stage
}

// usualStage returns the stage of the usual search. Only the random scenarios get a time: an aimed fault may reveal further calls,
// and a margin takes from a few runs to many hundreds.
func (r *phases) usualStage() progress.Stage {
	switch {
	case r.drawn > 0:
		return r.randomStage()
	case r.isPreviewing:
		const format = "the first random scenarios, %d of %d done; drift margins come next"
		return progress.Stage{Text: fmt.Sprintf(format, r.previewed, r.budget.early)}
	case r.aimed != nil && r.aimed.IsMeasuring():
		return r.MarginStage()
	}
	return r.stageOf("aimed faults", func(e *searchplan.Entry) bool { return !isAboutMargin(e) })
}

// randomStage extrapolates from the runs so far, and from what the budget has left.
func (r *phases) randomStage() progress.Stage {
	b, aimed, cost := r.budget, r.Coverage.Aimed, r.spent()
	affordable := (b.cost - cost) / max(1, cost/(aimed+r.drawn))
	left := max(1, b.least-r.drawn, min(b.count-r.drawn, affordable))
	text := fmt.Sprintf("random scenarios, %d passed after %d aimed runs", r.Coverage.Runs, aimed)
	return progress.Stage{Text: text, RunsLeft: left, RunsDone: aimed + r.drawn, Ends: b.Deadline}
}

// MarginStage says how far a measurement of the margins is.
func (s *Search) MarginStage() progress.Stage { return s.stageOf("drift margins", isAboutMargin) }

func isAboutMargin(e *searchplan.Entry) bool {
	return e.Subject == searchplan.Work || e.Fault == searchplan.Refutation
}

// stageOf counts the entries of the search plan that belong to a stage.
func (s *Search) stageOf(name string, belongs func(*searchplan.Entry) bool) progress.Stage {
	own := searchplan.Plan{Entries: s.Coverage.Plan.Where(belongs)}
	done, all := own.Progress()
	if all == 0 {
		return progress.Stage{Text: "it runs the code without faults, to find its calls"}
	}
	return progress.Stage{Text: fmt.Sprintf("%s, %d of %d done after %d runs", name, done, all, s.Coverage.Aimed)}
}
