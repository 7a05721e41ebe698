package release

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestScenarioFiles checks that today's replay reads each value of a scenario as a release does. The files are
// the release's catalogue, which has every kind of fault, and those that its commands and tests wrote.
func TestScenarioFiles(t *testing.T) {
	kept := glob(t, filesOf2636878+"/scenario-*.json")
	eachRelease(t, func(t *testing.T, released tree) {
		kept = append(kept, glob(t, "testdata/files/"+released.commit()+"/scenario-*.json")...)
		needRecent(t, released.commit()) // the later releases read its kept files too
		for _, file := range slices.Concat(kept, released.catalogue(t)) {
			got := leaves(t, succeed(t, ".", current.replay(t), "run", file, "--print"))
			for path, want := range leaves(t, succeed(t, ".", released.replay(t), "run", file, "--print")) {
				if got[path] != want {
					t.Errorf("%s: %s is %q, was %q", filepath.Base(file), path, got[path], want)
				}
			}
		}
	})
}

// TestCatalogueNames checks that the name of each scenario of a release is still an argument of run.
func TestCatalogueNames(t *testing.T) {
	isTried := map[string]bool{}
	eachRelease(t, func(t *testing.T, released tree) {
		for _, file := range released.catalogue(t) {
			if name := strings.TrimSuffix(filepath.Base(file), ".json"); !isTried[name] {
				isTried[name] = true
				succeed(t, ".", current.replay(t), "run", name, "--print")
			}
		}
	})
}

func (tr tree) catalogue(t *testing.T) []string {
	if files, _ := filepath.Glob(filepath.Join(string(tr), "testdata/scenarios/*.json")); len(files) > 0 {
		return files // of a release before c20d61c
	}
	return glob(t, filepath.Join(string(tr), "sim/internal/base/catalog/*.json"))
}

// glob returns the files that match a pattern, of which there must be some.
func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}
