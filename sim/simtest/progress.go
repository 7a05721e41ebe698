package simtest

import (
	"strings"
	"testing"
	"time"

	"driftlock/sim/internal/check/progress"
)

// startProgress returns nil in a worker, whose output is not shown.
func (in invocation) startProgress(verb string) *progress.Meter {
	if in.order != nil {
		return nil
	}
	return progress.Start(verb, progress.ToTestOutput(in.t.Name(), testing.Verbose()))
}

// showDiagnosis names the failure that is being shrunk, until the result is called.
func (r reporter) showDiagnosis(headline string) (restore func()) {
	headline, _, _ = strings.Cut(headline, "\n")
	return r.judge.Progress.Show(progress.Stage{Text: "shrinking and explaining: " + headline, Ends: time.Now().Add(shrinkTime(r.t))})
}
