package checkjob

import (
	"bytes"
	"cmp"
	"os"
	"slices"
	"strings"
	"time"

	"driftlock/internal/job"
	"driftlock/internal/textio/cmdline"
)

// processBegan is when the test binary has started.
var processBegan = time.Now()

// A RecordFile is where one search saves its record. A shard that runs again replaces its record, so that a test can pass
// once it is fixed. But a shard may also run twice at once, as when CI retries a job that is still running. So the file keeps
// each failure that another search has saved in it since this process began.
type RecordFile struct {
	Name string

	// IsTemporary says that the file only takes the reports of a worker to its parent. Any other file gets them without the
	// values of the test's own flags.
	IsTemporary bool

	saved  []byte // what this search has last written
	others Result // has the failures and the problem of other searches
}

// Save writes a record, with the failures of the others.
func (f *RecordFile) Save(r *Record) error {
	return job.Update(f.Name, func() (err error) {
		if f.isWrittenByAnother() {
			f.keepFailures()
		}
		joined := *r
		joined.Result.Failures = slices.Clone(r.Result.Failures)
		joined.Result.addFailures(f.others.Failures)
		joined.Result.Problem = cmp.Or(r.Result.Problem, f.others.Problem)
		if !f.IsTemporary {
			joined.Result.hideFlagValues()
		}
		if err := joined.Save(f.Name); err != nil {
			return err
		}
		f.saved, err = os.ReadFile(f.Name)
		return err
	})
}

func (r *Result) hideFlagValues() {
	r.Problem = cmdline.HideValues(r.Problem)
	for i := range r.Failures {
		r.Failures[i].Report = cmdline.HideValues(r.Failures[i].Report)
	}
}

func (f *RecordFile) isWrittenByAnother() bool {
	if f.saved == nil {
		info, err := os.Stat(f.Name)
		return err == nil && info.ModTime().After(processBegan)
	}
	text, err := os.ReadFile(f.Name)
	return err == nil && !bytes.Equal(text, f.saved)
}

// keepFailures notes why the record in the file fails, if it does.
func (f *RecordFile) keepFailures() {
	other, err := job.Load[Plan, Result](f.Name)
	if err != nil {
		return // it has nothing to keep, and Record.Save decides whether it may be replaced
	}
	f.others.addFailures(other.Result.Failures)
	if v := Decide(other); v.Status == Failed && len(other.Result.Failures) == 0 {
		f.others.Problem = strings.Join(v.Reports, "\n")
	}
}
