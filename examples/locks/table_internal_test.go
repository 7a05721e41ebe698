package locks

import (
	"errors"
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim/simlock"
)

const page = "../../docs/reference/benchmarks.md"

// TestMain fixes the seed and the size of the search, unless flags set others.
func TestMain(m *testing.M) {
	if err := errors.Join(flag.Set("rapid.seed", "1"), flag.Set("test.short", "true")); err != nil {
		panic(err)
	}
	example.Long(TestRedlock, TestRedsync, TestRedislock, TestRueidislock, TestPglock, TestMySQLLock)
	onTable = checkColumn
	m.Run()
}

// checkColumn compares the results of a lock with its column of the page.
func checkColumn(t *testing.T, name string, table simlock.Table) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	top, heads := findRow(t, lines, "property")
	results := lines[top:]
	column := slices.Index(heads, " "+name+" ")
	if column < 0 {
		t.Fatalf("%s has no column %q", page, name)
	}
	for _, row := range table {
		n, cells := findRow(t, results, "`"+string(row.Property)+"`")
		want := " " + cellOf(row) + " "
		if cells[column] != want && !recorded.Rewriting() {
			recorded.Differs(t, page, "it has %q for %s, want %q", cells[column], row.Property, want)
		}
		cells[column] = want
		results[n] = strings.Join(cells, "|")
	}
	if recorded.Rewriting() {
		recorded.Write(t, page, strings.Join(lines, "\n"))
	}
}

// findRow returns the number and the cells of the line with a first cell.
func findRow(t *testing.T, lines []string, first string) (int, []string) {
	t.Helper()
	n := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "| "+first+" |") })
	if n < 0 {
		t.Fatalf("%s has no row %s", page, first)
	}
	return n, strings.Split(lines[n], "|")
}

// leftOut becomes a footnote, because its number changes with each change of the search.
var leftOut = regexp.MustCompile(`(; )?\d+ planned faults were left out`)

func cellOf(row simlock.Row) string {
	switch m := row.Margin; {
	case row.Status == simlock.Known || row.Status == simlock.Failed:
		return "**fails**"
	case m != nil && m.Value != nil && *m.Value < 0:
		return "negative"
	case m != nil && m.Value != nil:
		return m.Value.String() + " or less"
	case row.Status == simlock.Held:
		limit := leftOut.ReplaceAllString(row.Detail, "")
		cell := strings.TrimSpace("held " + limit)
		if limit != row.Detail {
			cell += `\*`
		}
		return cell
	}
	return string(row.Status)
}
