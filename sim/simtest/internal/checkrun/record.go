package checkrun

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"testing"

	"driftlock/internal/job"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/search/checkjob"
	"driftlock/sim/simtest/internal/savedfile"
)

// A search may be split over processes and computers, and any of them may be killed. So each keeps a record of what it has
// found, and the verdict comes from the records alone. With -driftlock.records=DIR, this file writes the record to a file
// such as DIR/TestJob-460517ae-2of4.jsonl, and writes it again whenever the search has found something.

// A recorder keeps the record of one shard of a search.
type recorder struct {
	t      *testing.T
	record *checkjob.Record
	file   checkjob.RecordFile // without a name, the record stays in memory
}

// newRecorder returns a recorder that writes into a folder, unless that is "". The plan names the call of Check.
func newRecorder(t *testing.T, folder string, plan checkjob.Plan, shard job.Shard) *recorder {
	if folder == "" { // job.NewRecord would name the build, which takes a hash of the test binary
		return &recorder{t: t, record: &checkjob.Record{Shard: shard, Plan: plan}}
	}
	r := &recorder{t: t, record: job.NewRecord[checkjob.Plan, checkjob.Result](plan, shard)}
	r.file.Name = recordOf(folder, plan, shard)
	return r
}

// recordOf returns the file of a shard's record. The hash tells apart tests whose names are alike.
func recordOf(folder string, plan checkjob.Plan, shard job.Shard) string {
	name := fmt.Sprintf("%.60s-%.4x-%dof%d.jsonl", savedfile.Escape(plan.Test), sha256.Sum256([]byte(plan.Command())),
		shard.Index, shard.Of)
	return filepath.Join(folder, name)
}

func (r *recorder) write() {
	r.t.Helper()
	if r.file.Name == "" {
		return
	}
	if err := r.file.Save(r.record); err != nil {
		r.t.Errorf("the record of the search could not be written: %v", err)
	}
}

func (r *recorder) addFailure(f checkjob.Failure) {
	r.t.Helper()
	r.record.Result.Failures = append(r.record.Result.Failures, f)
	r.write()
}

// updateFailure replaces the latest failure, about which more is known now.
func (r *recorder) updateFailure(f checkjob.Failure) {
	r.t.Helper()
	r.record.Result.Failures[len(r.record.Result.Failures)-1] = f
	r.write()
}

// dropFailure removes the latest failure.
func (r *recorder) dropFailure() {
	r.t.Helper()
	r.record.Result.Failures = r.record.Result.Failures[:len(r.record.Result.Failures)-1]
	r.write()
}

// noteOtherFailure adds to the record if the test has failed by something else than this search. It is for the end of the
// test, at which a panic has not marked t as failed yet.
func (r *recorder) noteOtherFailure() {
	hasFailed := r.t.Failed() || callsite.Here().Within("runtime.gopanic")
	if hasFailed && checkjob.Decide(r.record).Status != checkjob.Failed {
		r.record.Result.Problem = fmt.Sprintf("the test has failed outside of this call of Check: see the log of shard %v",
			r.record.Shard)
		r.write()
	}
}
