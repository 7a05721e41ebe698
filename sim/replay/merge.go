package replay

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"driftlock/internal/job"
	"driftlock/internal/textio/output"
	"driftlock/sim/internal/sweep"
	"driftlock/sim/replay/internal/legacy"
	"driftlock/sim/replay/internal/searchjob"

	"github.com/spf13/cobra"
)

func mergeCommand() *cobra.Command {
	var f resultFlags
	cmd := &cobra.Command{
		Use:   "merge RECORD...",
		Short: "Join the shards of a search, a sweep or your tests",
		Long: `merge joins the results of a long job that was split across several computers.
"search --shard 2/4" or "tune --shard 2/4" runs one part, a shard, and writes
its result to a file, a record. merge reads all the records, and prints the same
result as one run without shards would.

It also joins the records of tests that ran with DRIFTLOCK_SHARD, and says
whether each test has passed.

Exit status: that of the whole job. If a shard is missing or did not finish,
merge prints what there is, names the shard, and exits with 4.`,
		Example: `  # Split a search in two, and join the results.
  {replay} search --space tame --shard 1/2 --records shard-1.jsonl
  {replay} search --space tame --shard 2/2 --records shard-2.jsonl
  {replay} merge shard-*.jsonl

  # Write the report of a sweep, or the failures of tests, to a directory.
  {replay} merge sweep-*.jsonl --out report
  {replay} merge records/*.jsonl --out failures`,
		RunE: func(cmd *cobra.Command, files []string) error {
			if len(files) == 0 {
				return errors.New("merge needs the records of the shards, as in: replay merge shard-*.jsonl")
			}
			if _, err := os.Stat(files[0]); err != nil {
				return err
			}
			former := slices.IndexFunc(files, func(file string) bool { return legacy.IsFindings(output.Head(file)) })
			switch kind := job.KindOf(files[0]); {
			case kind != "" && former >= 0:
				return fmt.Errorf("%s has records of an earlier release, which only merge with each other", files[former])
			case kind == job.Search:
				return mergeSearch(cmd, files, f)
			case kind == job.Sweep:
				return mergeSweep(cmd, files, f)
			case kind == job.Check:
				return mergeChecks(cmd, files, f)
			case former == 0:
				return mergeFormer(cmd, files, f)
			}
			return fmt.Errorf("%s is no record: search and tune write one with --shard or --records, and tests with DRIFTLOCK_RECORDS", files[0])
		},
	}
	f.add(cmd, "write the result to this `path`: a record for a search, a directory for a sweep's report or the failures of tests")
	return cmd
}

func mergeSearch(cmd *cobra.Command, files []string, f resultFlags) error {
	record, gaps, err := job.Merge[searchjob.Plan](files, (*searchjob.Result).Add)
	if err != nil {
		return err
	}
	record.Merged = gaps != "" || record.Plan.Seeds == 0
	if old, err := job.Load[searchjob.Plan, searchjob.Result](f.out); err == nil && old.Shard != job.Whole {
		return fmt.Errorf("--out %s would replace shard %v: choose another name", f.out, old.Shard)
	}
	unsaved := saveMerged(record, f.out)
	w, result := paragraphs(cmd), &record.Result
	if f.json {
		err = job.WriteJSON(cmd.OutOrStdout(), record)
	} else {
		for _, finding := range result.Findings {
			err = printFailedSeed(w, finding, record.Plan.RunArgs(finding.Seed))
		}
	}
	if err != nil {
		return errors.Join(err, unsaved)
	}
	printCounts(w, record)
	if result.Violated > uint64(len(result.Findings)) {
		fmt.Fprintf(w, "A record keeps the first %d violations of each invariant.\n", searchjob.Kept)
	}
	if record.Build != job.Build() && result.Violated > 0 {
		fmt.Fprintf(w, "The seeds are those of version %s. In any other: %s run RECORD:SEED\n", record.Build, self())
	}
	switch {
	case unsaved != nil:
		return unsaved
	case gaps != "":
		return incomplete(cmd, gaps)
	case result.Violated > 0:
		return errViolation
	}
	return result.Inconclusive()
}

// saveMerged writes a record, unless a search is using that file.
func saveMerged(record *searchjob.Record, file string) error {
	release, err := job.Claim(file)
	if err != nil {
		return err
	}
	defer release()
	return record.Save(file)
}

func mergeSweep(cmd *cobra.Command, files []string, f resultFlags) error {
	record, gaps, err := job.Merge[sweep.Plan](files, (*sweep.Result).Add)
	if err != nil {
		return err
	}
	s := sweep.Sweep{Plan: record.Plan}
	g := s.Grid(&record.Result, gaps == "")
	if gaps != "" {
		g.Notes = append(g.Notes, "Incomplete: "+gaps+".")
	}
	if record.Build != job.Build() {
		g.Notes = append(g.Notes, "The commands are for version "+record.Build+". The JSON has their scenarios.")
	}
	if err := f.printGrid(cmd, g, ""); err != nil {
		return err
	}
	if gaps != "" {
		return incomplete(cmd, gaps)
	}
	return statusOf(record.Plan, g)
}

// incomplete names the shards that a merge lacks.
func incomplete(cmd *cobra.Command, gaps string) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "replay: the result is incomplete: %s. Run each again, then merge.\n", gaps)
	return errIncomplete
}
