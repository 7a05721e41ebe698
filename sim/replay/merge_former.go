package replay

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"driftlock/internal/job"
	"driftlock/internal/output"
	"driftlock/internal/textfile"
	"driftlock/sim/replay/internal/legacy"

	"github.com/spf13/cobra"
)

// mergeFormer joins search records of the format that has no version. The records go to standard
// output or to a file, and the summary goes elsewhere.
func mergeFormer(cmd *cobra.Command, files []string, f resultFlags) error {
	var parts []*legacy.Findings
	for _, name := range files {
		part, err := readFormer(name)
		if err != nil {
			return err
		}
		parts = append(parts, part)
	}
	all := legacy.MergeFindings(parts...)
	if f.out == "" {
		fmt.Fprint(cmd.ErrOrStderr(), all.Summary(filepath.Dir(files[0])))
	} else if err := saveFormer(f.out, all, files, parts); err != nil {
		fmt.Fprint(paragraphs(cmd), all.Summary(filepath.Dir(files[0])))
		return err
	} else {
		fmt.Fprint(paragraphs(cmd), all.Summary(filepath.Dir(f.out)))
	}
	if f.out == "" || f.json {
		if _, err := cmd.OutOrStdout().Write(all.Text()); err != nil {
			return err
		}
	}
	if missing := all.Missing(); len(missing) > 0 {
		return incomplete(cmd, strings.Join(missing, "; "))
	}
	if len(all.Violations) > 0 {
		return errViolation
	}
	return nil
}

func readFormer(name string) (*legacy.Findings, error) {
	if job.KindOf(name) != "" {
		return nil, fmt.Errorf("%s is from a later release than the first record: merge them separately", name)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return legacy.ReadFindings(name, file)
}

var formerRecords = output.Kind{Name: "a file of such records", Is: func(file string) bool {
	_, err := readFormer(file)
	return err == nil
}}

// saveFormer writes merged records, and copies the scenario files of their parts beside them.
func saveFormer(out string, all *legacy.Findings, files []string, parts []*legacy.Findings) error {
	if err := formerRecords.Check(out); err != nil {
		return err
	}
	for i, part := range parts {
		for _, b := range part.Violations {
			if err := copyScenario(filepath.Base(b.File), filepath.Dir(files[i]), filepath.Dir(out)); err != nil {
				return err
			}
		}
	}
	return formerRecords.Write(out, all.Text())
}

// copyScenario copies a file between folders, if it was kept. It replaces no other text.
func copyScenario(name, from, to string) error {
	text, err := textfile.ReadFile(filepath.Join(from, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	target := filepath.Join(to, name)
	old, err := textfile.ReadFile(target)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return output.WriteFile(target, text)
	case err == nil && !bytes.Equal(old, text):
		return fmt.Errorf("%s has another scenario: choose another folder", target)
	}
	return err
}
