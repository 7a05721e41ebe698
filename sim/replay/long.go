package replay

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"driftlock/internal/job"
	"driftlock/sim/replay/internal/cli"

	"github.com/spf13/cobra"
)

// longFlags are the flags that searches and sweeps have for long runs.
type longFlags struct {
	budget  time.Duration
	shard   job.Shard
	records string
	jobs    uint64

	saved   time.Time // when the record was written last
	release func()    // ends the claim on the record; nil: there is none
}

func (f *longFlags) add(cmd *cobra.Command) {
	fl := cmd.Flags()
	f.shard = job.Whole
	cli.Duration(fl, &f.budget, "for", 0, "stop after this time, such as 10m; unless you also give a number of runs, all of it is used")
	fl.Var(&f.shard, "shard", `run only part I of N, such as 2/4, and write a record for "replay merge"`)
	fl.StringVar(&f.records, "records", "", "keep a record of progress and results in this `file`, and resume from it")
	cli.Count(fl, &f.jobs, "jobs", 0, "make `N` runs at once, instead of one for each CPU")
}

// recordName returns a file name that no other job, shard or version has.
func (f *longFlags) recordName(plan job.Plan) string {
	id := sha256.Sum256([]byte(job.Build() + plan.Command()))
	return fmt.Sprintf("driftlock-%s-%.4x-%d-of-%d.jsonl", plan.Kind(), id, f.shard.Index, f.shard.Of)
}

// openRecord claims the record of a job, and reads it. The caller defers closeRecord.
func openRecord[P job.Plan, R any](f *longFlags, plan P) (_ *job.Record[P, R], err error) {
	if f.release, err = job.Claim(f.records); err != nil {
		return nil, err
	}
	return job.Open[P, R](f.records, plan, f.shard)
}

// closeRecord lets other processes use the record.
func (f *longFlags) closeRecord() {
	if f.release != nil {
		f.release()
	}
}

// withBudget returns a context that also ends when the budget is spent.
func (f *longFlags) withBudget(ctx context.Context) (context.Context, context.CancelFunc) {
	if f.budget == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, f.budget)
}

func outOfTime(ctx context.Context) bool { return errors.Is(ctx.Err(), context.DeadlineExceeded) }

// checkpoint saves the record on the first call, and then every ten seconds.
func (f *longFlags) checkpoint(save func(file string) error) error {
	if f.records == "" || time.Since(f.saved) < 10*time.Second {
		return nil
	}
	f.saved = time.Now()
	return save(f.records)
}

// printResumed says that a record already has some runs.
func (f *longFlags) printResumed(cmd *cobra.Command, done uint64) {
	if done > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Resuming from %s, which has %d runs.\n", f.records, done)
	}
}

// recordLine says where the record is, if there is one.
func (f *longFlags) recordLine() string {
	switch {
	case f.shard != job.Whole:
		return fmt.Sprintf("This is only shard %v. Its record, for %s merge, is %s\n", f.shard, self(), f.records)
	case f.records != "":
		return "Record: " + f.records + "\n"
	}
	return ""
}

// printStopped says why a job is incomplete, and with which flags it resumes.
func printStopped(ctx context.Context, cmd *cobra.Command, done, total uint64, flags []string) {
	why, runs := "Interrupted", fmt.Sprint(done)
	if outOfTime(ctx) {
		why = "Out of time"
	}
	if total > 0 {
		runs += fmt.Sprint(" of ", total)
	}
	resume := commandLine(append([]string{cmd.Name()}, flags...)...)
	fmt.Fprintf(paragraphs(cmd), "%s after %s runs: the result is incomplete.\nResume: %s\n", why, runs, resume)
}
