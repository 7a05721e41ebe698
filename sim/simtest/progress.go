package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/internal/harness/progress"
)

// startProgress returns nil in a worker, whose output is not shown.
func startProgress(t *testing.T, verb string) *progress.Meter {
	if ownOrder != nil {
		return nil
	}
	return progress.Start(verb, progress.ToTestOutput(t.Name(), testing.Verbose()))
}

// showProgress keeps the reporter's runs from being silent, until the result is called.
func (r reporter) showProgress(verb string) (stop func()) {
	r.judge.Progress = startProgress(r.t, verb)
	return r.judge.Progress.Stop
}

// stage says how far the search of a share is.
func (s *searcher) stage(b budget) progress.Stage {
	stage := searchStage(&s.search.Coverage, s.drawn, b, s.work())
	if s.group != nil {
		stage.Text = "in this process alone, " + stage.Text
	}
	if s.how.time > 0 {
		stage.RunsLeft, stage.Ends = 0, b.Extra
	}
	return stage
}

// searchStage is that of the usual search, after some random scenarios and some work.
func searchStage(covered *judge.Coverage, drawn int, b budget, work int) progress.Stage {
	aimed := covered.AimedRuns()
	if done, all := covered.Ledger.Progress(); drawn == 0 && (done < all || all == 0) {
		text := fmt.Sprintf("%d of %d aimed faults and margins are done, in %d runs", done, all, aimed)
		if all == 0 {
			text = "it runs the code without faults, to find its calls"
		}
		stage := progress.Extrapolated(text, aimed, done, all)
		stage.RunsLeft, stage.Ends = stage.RunsLeft+b.least, b.Deadline
		return stage
	}
	affordable := (b.work - work) / max(1, work/max(1, aimed+drawn))
	left := max(1, b.least-drawn, min(b.count-drawn, affordable))
	text := fmt.Sprintf("%d aimed runs and %d random scenarios have passed", aimed, covered.Runs)
	return progress.Stage{Text: text, RunsLeft: left, Ends: b.Deadline}
}

// showDiagnosis names the failure that is being shrunk, until the result is called.
func (r reporter) showDiagnosis(headline string) (restore func()) {
	headline, _, _ = strings.Cut(headline, "\n")
	return r.judge.Progress.Show(progress.Stage{Text: "shrinking and explaining: " + headline, Ends: time.Now().Add(shrinkTime(r.t))})
}
