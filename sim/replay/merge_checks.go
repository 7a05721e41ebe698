package replay

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"driftlock/internal/job"
	"driftlock/sim/internal/search/checkjob"

	"github.com/spf13/cobra"
)

// mergeChecks joins the shards of each call of simtest.Check, and judges it as one process would have.
func mergeChecks(cmd *cobra.Command, files []string, f resultFlags) error {
	byCheck, err := groupByCheck(files)
	if err != nil {
		return err
	}
	var allGaps []string
	var unsaved error
	failed := false
	for _, name := range slices.Sorted(maps.Keys(byCheck)) {
		record, gaps, err := job.Merge[checkjob.Plan](byCheck[name], (*checkjob.Result).Add)
		if err != nil {
			return err
		}
		if gaps != "" {
			allGaps = append(allGaps, name+": "+gaps)
		}
		failed = printCheck(paragraphs(cmd), record) || failed
		unsaved = errors.Join(unsaved, saveFailures(paragraphs(cmd), f.out, record))
		if f.json {
			if err := job.WriteJSON(cmd.OutOrStdout(), record); err != nil {
				return err
			}
		}
	}
	switch {
	case unsaved != nil:
		return unsaved
	case len(allGaps) > 0:
		return incomplete(cmd, strings.Join(allGaps, "; "))
	case failed:
		return errViolation
	}
	return nil
}

func groupByCheck(files []string) (map[string][]string, error) {
	byCheck := map[string][]string{}
	for _, file := range files {
		record, err := job.Load[checkjob.Plan, checkjob.Result](file)
		if err != nil {
			return nil, err
		}
		name := record.Plan.Command()
		byCheck[name] = append(byCheck[name], file)
	}
	return byCheck, nil
}

// printCheck prints the verdict of a test.
func printCheck(w io.Writer, record *checkjob.Record) (failed bool) {
	v := checkjob.Decide(record)
	fmt.Fprintf(w, "--- %s: %s\n", v.Status, record.Plan.Command())
	texts := v.Reports
	if v.Status == checkjob.Passed {
		texts = []string{v.Summary + "\n" + v.Warnings.String()}
	}
	for _, text := range texts {
		fmt.Fprintf(w, "%s\n\n", strings.TrimSpace(text))
	}
	return v.Status == checkjob.Failed
}

// saveFailures writes the scenarios of a test's failures below a folder, unless that is "". It replaces no file.
func saveFailures(w io.Writer, folder string, record *checkjob.Record) error {
	for _, f := range record.Result.Failures {
		if folder == "" || f.Scenario == nil || f.File == "" {
			continue
		}
		name := filepath.Join(record.Plan.Package, f.File)
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the record of %s names the file %q, which is outside its package", record.Plan.Command(), name)
		}
		file, _, err := checkjob.SaveNew(filepath.Join(folder, name), f.Scenario.AppendJSON(nil))
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "Saved: %s\n", file)
	}
	return nil
}
