package checkjob

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"driftlock/internal/job"
)

// recordWith returns that of a finished search, which has a failure for each report.
func recordWith(reports ...string) *Record {
	r := job.NewRecord[Plan, Result](Plan{Test: "TestExport", Call: 1}, job.Whole)
	r.Finished, r.Result = true, earned().Result
	for _, report := range reports {
		r.Result.Failures = append(r.Result.Failures, Failure{Signature: report, Report: report})
	}
	return r
}

// wantSaved saves a record, and compares why the file then fails.
func wantSaved(t *testing.T, f *RecordFile, r *Record, want ...string) {
	t.Helper()
	if err := f.Save(r); err != nil {
		t.Fatal(err)
	}
	saved, err := job.Load[Plan, Result](f.Name)
	if err != nil {
		t.Fatal(err)
	}
	if got := Decide(saved).Reports; !slices.Equal(got, want) {
		t.Errorf("the record fails with %q, want %q", got, want)
	}
}

func TestShardThatRunsTwiceAtOnceLosesNoFailure(t *testing.T) {
	name := filepath.Join(t.TempDir(), "record.jsonl")
	first, second := &RecordFile{Name: name}, &RecordFile{Name: name}
	wantSaved(t, first, recordWith())
	wantSaved(t, second, recordWith())
	wantSaved(t, first, recordWith("taken back"), "taken back")

	problem := recordWith()
	problem.Result.Problem = "the margin is too small"
	wantSaved(t, first, problem, "the margin is too small")
	wantSaved(t, second, recordWith(), "the margin is too small")

	wantSaved(t, first, recordWith("a"), "a")
	wantSaved(t, second, recordWith(), "a")
	wantSaved(t, second, recordWith("b"), "b", "a")
	wantSaved(t, first, recordWith("a"), "a", "b")
}

func TestShardReplacesOnlyFailuresFromBeforeItsProcess(t *testing.T) {
	name := filepath.Join(t.TempDir(), "record.jsonl")
	wantSaved(t, &RecordFile{Name: name}, recordWith("a"), "a")
	os.Chtimes(name, time.Time{}, processBegan.Add(time.Minute))
	wantSaved(t, &RecordFile{Name: name}, recordWith(), "a")
	os.Chtimes(name, time.Time{}, processBegan.Add(-time.Minute))
	wantSaved(t, &RecordFile{Name: name}, recordWith())
}
