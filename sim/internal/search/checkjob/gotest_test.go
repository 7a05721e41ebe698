package checkjob_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"driftlock/internal/fullsim/gotest"
	"driftlock/internal/job"
	"driftlock/sim/internal/search/checkjob"
)

func TestFailedShardLeavesARecordUntilItPasses(t *testing.T) {
	folder := t.TempDir()
	line := gotest.Parse(nil, []string{"./...", "-driftlock.records", folder, "-driftlock.shard=2/4"})
	statuses := func() (all []checkjob.Status) {
		files, _ := filepath.Glob(filepath.Join(folder, "*.jsonl"))
		for _, file := range files {
			record, err := job.Load[checkjob.Plan, checkjob.Result](file)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, checkjob.Decide(record).Status)
		}
		return all
	}
	err := line.RecordExit("", func() error { return fmt.Errorf("%v", statuses()) })
	if got := fmt.Sprint(err, statuses()); got != "[INCOMPLETE] [FAIL]" {
		t.Errorf("during the run and after it: %s", got)
	}
	if err := line.RecordExit("", func() error { return nil }); err != nil || statuses() != nil {
		t.Errorf("after a pass: %v %v", err, statuses())
	}
	for want, other := range []error{nil, fmt.Errorf("exit status 1")} {
		err := line.RecordExit("", func() error {
			line.RecordExit("", func() error { return other })
			return nil
		})
		if got := statuses(); err != nil || len(got) != want || want == 1 && got[0] != checkjob.Failed {
			t.Errorf("after a pass, beside a run of the same shard with the error %v: %v %v", other, err, got)
		}
	}
}
