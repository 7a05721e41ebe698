package stored

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

var wholeProgram = regexp.MustCompile("(?s)```go\n(?://[^\n]*\n)?(package .*?)```")

// TestManualOfLastRelease builds the whole programs in the manual of the last release with today's code. Each test must
// have the verdict that its page promises, also after the edit that the page describes.
func TestManualOfLastRelease(t *testing.T) {
	testkit.Long(t)
	manual := checkOut(t, releases[len(releases)-1])
	for _, c := range []struct {
		page, test string
		edit       []string // pairs of an old text and a new one
		failure    string   // empty if the test passes
	}{
		{"README.md", "TestDrift", nil, "trusted-too-long"},
		{"README.md", "TestDrift", []string{"Factor(0.01)", "Factor(0.02)"}, ""},
		{"docs/properties.md", "TestPause", nil, `entered the critical section "work"`},
		{"docs/properties.md", "TestExport", nil, "two-holders"},
		{"docs/properties.md", "TestExport", []string{"9980*", "9800*"}, ""},
		{"docs/properties.md", "TestJob", nil, "has outlasted its lock"},
		{"docs/properties.md", "TestJob", []string{
			"lock := p.Lock()", "lock := p.Lock(redlock.WithMinValidity(jobTime))",
			`"driftlock/clock"`, `"driftlock/clock"; "driftlock/redlock"`,
		}, ""},
		{"docs/tutorial.md", "TestTopUp", nil, "foreign-delete"},
		{"docs/testing.md", "TestProfiles", nil, ""},
	} {
		t.Run(c.test, func(t *testing.T) {
			page := read(t, filepath.Join(manual, c.page))
			for edit := range slices.Chunk(c.edit, 2) {
				if !strings.Contains(page, edit[0]) {
					t.Fatalf("%s doesn't have %q", c.page, edit[0])
				}
				page = strings.Replace(page, edit[0], edit[1], 1)
			}
			dir := moduleOfPrograms(t, page)
			got := run(t, dir, "go", "test", "-vet=off", "-v", "-run=^"+c.test+"$", "-rapid.seed=1")
			want := "--- PASS: " + c.test + " "
			if c.failure != "" {
				want = c.failure
			}
			if (got.status == 0) != (c.failure == "") || !strings.Contains(got.stdout, want) {
				t.Errorf("want %q, got status %d and\n%s%s", want, got.status, got.stdout, got.stderr)
			}
		})
	}
}

// moduleOfPrograms returns a new module that uses today's code, with each whole program of a page as a test file.
func moduleOfPrograms(t *testing.T, page string) (dir string) {
	dir = t.TempDir()
	for i, program := range wholeProgram.FindAllStringSubmatch(page, -1) {
		name := string(rune('a'+i)) + "_test.go"
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(program[1]), 0o644))
	}
	today, err := filepath.Abs(repository)
	check(t, err)
	succeed(t, dir, "go", "mod", "init", "example.com/manual")
	succeed(t, dir, "go", "mod", "edit", "-require=driftlock@v0.0.0", "-replace=driftlock="+today)
	succeed(t, dir, "go", "mod", "tidy")
	return dir
}
