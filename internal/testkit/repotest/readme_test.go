package repotest

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

var shownReport = regexp.MustCompile("(?s)```\n(With: .*?)```")

// TestReadme follows README.md in an empty module. It installs the lock, builds its example, and runs the
// property test, which must print the report shown. To use the build cache, it takes this folder for the repository;
// TestInstall takes a commit. The tests of cmd/replay check what README.md shows of replay.
func TestReadme(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	yours := machine{t, t.TempDir(), []string{"GOWORK=off", "DRIFTLOCK=" + root}}
	yours.run("go mod init yours", 0)
	yours.run(strings.ReplaceAll(strings.Join(installCommands(t), "\n"), "@$COMMIT", ""), 0)
	writeExamples(t, yours.dir)
	got := yours.run("go test -vet=off . -rapid.seed=1", 1, "two-holders")
	shown := shownReport.FindStringSubmatch(readText(t, "README.md"))
	if shown == nil || !strings.Contains(squeeze(got), squeeze(shown[1])) {
		t.Errorf("README.md does not show the report of its test:\n%s", got)
	}
	replay := regexp.MustCompile(`DRIFTLOCK_SCENARIO=.*`).FindString(readText(t, "README.md"))
	yours.run(replay+" -vet=off", 1, "two-holders")
	yours.run("test -s run.html", 0)
}

// TestReadmeSumsUpTheLocks holds the README's short table of Go locks against the whole one, which examples/locks makes.
func TestReadmeSumsUpTheLocks(t *testing.T) {
	table := regexp.MustCompile(`(?m)^\| property .*\n(\|.*\n)+`).FindString(readText(t, "docs/reference/go-locks.md"))
	if table == "" {
		t.Fatal("docs/reference/go-locks.md has no table of properties")
	}
	var rows [][]string
	for line := range strings.Lines(table) {
		rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
	}
	locks, properties := rows[0], rows[2:]
	for column := 1; column < len(locks); column++ {
		var margin string
		var failed []string
		for _, row := range properties {
			if row[0] == "`margin`" {
				margin = regexp.MustCompile(`^\d.*`).ReplaceAllString(row[column], "positive")
			}
			if row[column] == "**fails**" {
				failed = append(failed, row[0])
			}
		}
		want := fmt.Sprintf("| %s | %s |", margin, cmp.Or(strings.Join(failed, ", "), "none"))
		got := regexp.MustCompile(`(?m)^\| ` + locks[column] + ` .*`).FindString(readText(t, "README.md"))
		if !strings.HasSuffix(got, want) {
			t.Errorf("the row of %s in README.md is %q, and should end with %q", locks[column], got, want)
		}
	}
}
