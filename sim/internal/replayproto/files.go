package replayproto

// This file decides whether a scenario file needs a test, and to which test it belongs.

import (
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim/scenario"
)

// HasSteps reports whether a scenario says by itself what its clients do.
func HasSteps(sc scenario.Scenario) bool {
	return slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return len(c.Steps) > 0 })
}

// NeedsTest reports whether a scenario runs as it was saved only with the code or the options of a test.
func NeedsTest(sc scenario.Scenario) bool {
	namesOwnCheck := sc.FailedCheck != "" && sc.Expect == nil // an older file lacks CheckedWith.OwnCheck
	return !HasSteps(sc) || !sc.CheckedWith.IsZero() || namesOwnCheck
}

// A Place is where a file lies below the folder testdata of a package.
type Place struct {
	Dir  string // of the package: absolute, and without links
	File string // from there
	Test string // that saves its failures under this name; "": none
}

var (
	savedPath    = regexp.MustCompile(`(?s)^(.*)/(testdata/driftlock/((?:Test|Fuzz).*?)(?:[+ ][^/]+|\(\d+\))?\.json)$`)
	testdataPath = regexp.MustCompile(`(?s)^(.*)/(testdata/.*\.json)()$`)
)

// Locate returns the place of a file, or the zero Place if it is below no folder testdata. It reads only the path.
//
// A file belongs to no test if a link leads to it from the folder of the package, since it then has two names, and
// may have come from anywhere.
func Locate(file string) Place {
	file, err := filepath.Abs(file)
	if err != nil {
		return Place{}
	}
	parts := savedPath.FindStringSubmatch(filepath.ToSlash(file))
	if parts == nil {
		parts = testdataPath.FindStringSubmatch(filepath.ToSlash(file))
	}
	if parts == nil {
		return Place{}
	}
	dir, err := filepath.EvalSymlinks(parts[1])
	if err != nil {
		return Place{}
	}
	place := Place{Dir: dir, File: parts[2]}
	target, _ := filepath.EvalSymlinks(file) // "" if it does not exist
	name := testNameOf(parts[3])
	if target == filepath.Join(dir, place.File) && cmdline.IsTestName(name) {
		place.Test = name
	}
	return place
}

// testNameOf returns the test whose failures have some path, or "" if no test writes that path. A lone percent sign stands for an
// empty part of the name, as in the subtest "/orders".
func testNameOf(path string) string {
	parts := strings.Split(path, "/")
	for i := range parts {
		if parts[i] == "%" {
			parts[i] = ""
		}
	}
	name, _ := url.PathUnescape(strings.Join(parts, "/"))
	return name
}
