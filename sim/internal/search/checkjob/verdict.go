package checkjob

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"driftlock/internal/job"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage"
)

// A Status is the result of a test.
type Status string

const (
	Passed     Status = "PASS"
	Failed     Status = "FAIL"
	Incomplete Status = "INCOMPLETE" // nothing has failed in a part of the search
)

// A Verdict is a Status with what the user is told.
type Verdict struct {
	Status  Status
	Reports []string // why the test fails
	Reason  string   // the first of them in one line, without the run that has shown it

	// A pass has these.
	Brief    string            // a few lines
	Summary  string            // all details
	Warnings coverage.Warnings // that fail no test
	IsWeak   bool              // it rests on the test's own checks alone
}

// Decide gives the verdict of a record: that of one process, of its workers, of a shard, or of merged shards. Nothing else
// passes a test. It reads only the record, and changes nothing.
//
// Any part of a search can fail a test. A pass needs the whole search, with each share searched, each failed run accepted or
// excused, evidence that the code worked, and no warning that fails a test.
func Decide(record *Record) Verdict {
	r := &record.Result
	covered := cmp.Or(r.Coverage, new(coverage.Coverage))
	isWhole := record.Finished && record.Shard == job.Whole
	switch unexcused := covered.FailedRuns.Unexcused(); {
	case len(r.Failures) > 0 && isWhole && r.HasBudget:
		return r.failed(covered.Extent(r.Source()))
	case len(r.Failures) > 0:
		return r.failed()
	case r.Problem != "":
		return failed(strings.TrimSpace(r.Problem + "\n" + covered.Cuts().String()))
	case !isWhole:
		return Verdict{Status: Incomplete}
	case r.Searched < r.Shares:
		return failed(fmt.Sprintf("no process has searched %d of the %d shares to their end (%s), so the test is inconclusive: "+
			"search without workers", r.Shares-r.Searched, r.Shares, r.Source()))
	case unexcused > 0:
		return failed(fmt.Sprintf("%d runs have failed (%s), and no rule excuses them, but their reports are lost. "+
			"Search without workers; if that says the same, Driftlock has a bug", unexcused, r.Source()))
	}
	if err := covered.Err(r.Source()); err != nil {
		return failed(r.withNotes(err.Error()))
	}
	v := DecideWarnings(covered.Warnings(), r.Source())
	if v.Status == Failed {
		v.Reports[0] = strings.TrimSpace(v.Reports[0] + "\n" + covered.Untried())
		return v
	}
	v.Brief = covered.Brief(r.Source())
	v.Summary, v.IsWeak = covered.Summary(r.Source()), covered.Locks.Contended == 0
	return v
}

// DecideWarnings is the last step of Decide. It is all that simtest.Margins needs.
func DecideWarnings(warnings coverage.Warnings, source string) Verdict {
	var allowances []string
	for _, w := range warnings {
		if allowance := strconv.Quote(w.Allowance()); w.Fails() && !slices.Contains(allowances, allowance) {
			allowances = append(allowances, allowance)
		}
	}
	if len(allowances) > 0 {
		v := failed(fmt.Sprintf("no run has failed (%s), but a warning fails the test\n%v\n"+
			"If that is intended, pass the option simtest.AllowWarnings(%s).", source, warnings, strings.Join(allowances, ", ")))
		first := warnings[slices.IndexFunc(warnings, coverage.Warning.Fails)]
		v.Reason += fmt.Sprintf(". Warning: %s [%s]", first.Text, first.Allowance())
		return v
	}
	return Verdict{Status: Passed, Warnings: warnings}
}

func failed(text string) Verdict {
	reason, _, _ := strings.Cut(text, "\n")
	return Verdict{Status: Failed, Reports: []string{text}, Reason: reason}
}

// failed returns the verdict of a search with failures. More follows their reports.
func (r *Result) failed(more ...string) Verdict {
	var texts []string
	for _, f := range r.Failures {
		texts = append(texts, r.withNotes(f.Report))
	}
	return Verdict{Status: Failed, Reports: append(texts, more...), Reason: r.Failures[0].Brief}
}

// withNotes returns the report of a failure with the notes about the test.
func (r *Result) withNotes(report string) string {
	if len(r.FailureNotes) == 0 {
		return report
	}
	return strings.TrimSuffix(report, "\n") + "\n" + prose.Rows{{Label: "Note:", Texts: r.FailureNotes}}.String()
}
