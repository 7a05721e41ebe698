package gotest

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"driftlock/internal/job"
)

// An exitResult is the part of a checkjob.Result that the record of go test itself needs.
type exitResult struct {
	Problem string `json:"problem,omitzero"`
}

// setting returns the value of a flag of package simtest, or else of its variable.
func (l Line) setting(name string) string {
	return cmp.Or(l.Value("driftlock."+name), os.Getenv("DRIFTLOCK_"+strings.ToUpper(name)))
}

// RecordExit runs go test in a folder. If the tests leave records, it adds one that fails "replay merge" unless go test
// succeeds. A test that fails before its call of Check, or does not compile, leaves no record of its own.
func (l Line) RecordExit(dir string, run func() error) error {
	folder := l.setting("records")
	if folder == "" {
		return run()
	}
	if !filepath.IsAbs(folder) {
		folder = filepath.Join(dir, folder)
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	os.Remove(recordFile(folder, l.plan(filepath.Base(absolute)))) // an earlier release may have left this shard's record there
	plan := l.plan(importPath(absolute))
	file := recordFile(folder, plan)
	record := job.NewRecord[job.CheckPlan, exitResult](plan, job.Whole)
	save := func() error { return record.Save(file) }
	if err := job.Update(file, save); err != nil { // a kill leaves it unfinished
		return err
	}
	failure := run()
	if failure == nil {
		return job.Update(file, func() error { return removeUnlessFailed(file) })
	}
	record.Finished = true
	record.Result.Problem = fmt.Sprintf("go test has failed (%v). If no other record says why, the log of that shard does.", failure)
	if err := job.Update(file, save); err != nil {
		return err
	}
	return failure
}

// removeUnlessFailed removes the record of a shard that has passed. If the shard has run twice at once, the other run may have
// removed it already, or have recorded a failure, which must stay.
func removeUnlessFailed(file string) error {
	record, err := job.Load[job.CheckPlan, exitResult](file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil || record.Result.Problem != "":
		return err
	}
	return os.Remove(file)
}

// plan names the tests and the shard, so that the same shard replaces the record when it runs again.
func (l Line) plan(place string) job.CheckPlan {
	words := append([]string{"go test"}, l.Packages...)
	if pattern := l.Value("run"); pattern != "" {
		words = append(words, "-run", pattern)
	}
	where := fmt.Sprintf("in %s, shard %s", place, cmp.Or(l.setting("shard"), "1/1"))
	return job.CheckPlan{Package: strings.Join(words, " "), Test: where, Call: 1}
}

func recordFile(folder string, plan job.CheckPlan) string {
	return filepath.Join(folder, fmt.Sprintf("go-test-%.4x.jsonl", sha256.Sum256([]byte(plan.Command()))))
}

var moduleLine = regexp.MustCompile(`(?m)^\s*module[\s("]+([^\s"]+)`)

// importPath returns a name for an absolute folder that is the same in every clone. Outside of a module, it begins at the
// root of the workspace.
func importPath(dir string) string {
	goMod, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // most folders have none
	if match := moduleLine.FindSubmatch(goMod); match != nil {
		return string(match[1])
	}
	if _, err := os.Stat(filepath.Join(dir, "go.work")); err == nil {
		return "workspace"
	}
	parent := filepath.Dir(dir)
	if parent == dir {
		return filepath.ToSlash(dir)
	}
	return path.Join(importPath(parent), filepath.Base(dir))
}
