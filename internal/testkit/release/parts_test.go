package release

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// forUsers are the packages of the simulator that tests import. The others below sim are its parts. They are public
// only because a release has exported them, and each name that they export has to stay for good.
var forUsers = []string{
	"./sim", "./sim/model", "./sim/scenario", "./sim/simlock", "./sim/simmysql", "./sim/simpg", "./sim/simredis",
	"./sim/simtest", "./sim/simtest/full", "./sim/internal/tests/jobs", "./sim/tune", "./sim/tune/grid",
}

func isPart(folder string) bool {
	return strings.HasPrefix(folder, "./sim/") && !strings.Contains(folder, "/internal") && !slices.Contains(forUsers, folder)
}

// TestPartsExportNothingNew refuses a name that a part did not have in the last release, unless testdata/exports.txt
// says why a user must call it.
func TestPartsExportNothingNew(t *testing.T) {
	reasons := map[string]string{}
	for line := range strings.Lines(read(t, "testdata/exports.txt")) {
		if name, reason, _ := strings.Cut(strings.TrimSpace(line), ": "); name != "" && name[0] != '#' {
			reasons[name] = reason
		}
	}
	released := checkOut(t, releases[len(releases)-1])
	for _, change := range apidiff.ModuleChanges(released.api(t, "."), current.api(t, ".")).Changes {
		name, added := strings.CutSuffix(change.Message, ": added")
		name = strings.Replace(name, "package driftlock/", "./", 1)
		folder, _, _ := strings.Cut(strings.TrimPrefix(name, "."), ".")
		if added && isPart("."+folder) && reasons[name] == "" {
			t.Errorf("%s is new: move it to an internal package, or say in testdata/exports.txt why a user must call it", name)
		}
		delete(reasons, name)
	}
	for name := range reasons {
		t.Errorf("testdata/exports.txt lists %s, which is not new", name)
	}
}
