package compare

// This file compares two runs of a test. Their code may use any lock or none, so it compares their traces.

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause/fields"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/scenario"
)

// A TestRun is a run that a test has made.
type TestRun struct {
	replayproto.Result
	Scenario scenario.Scenario
	Argv     []string
	When     string // with which code it has run, if the other run had other code

	Changes []fields.Field // the settings that the test has changed since the other run
}

// Traces is what "replay diff" prints about two runs of a test.
type Traces struct {
	Same   bool              `json:"same"` // the runs have the same events and the same failure, times aside
	Runs   Pair[TestVerdict] `json:"runs"`
	Fields []fields.Field    `json:"fields"`
	Equal  int               `json:"equal_lines"`               // how many lines of the traces come before First
	First  *Pair[[]string]   `json:"first_difference,omitzero"` // the lines from where the traces part

	common []string // the last lines before that
}

// A TestVerdict is how a run of a test has ended.
type TestVerdict struct {
	Argv []string `json:"argv"` // replays the run
	When string   `json:"when,omitzero"`
	OK   bool     `json:"ok"`
	Text string   `json:"text"`
}

// TestRuns compares two runs of a test.
func TestRuns(a, b TestRun) (Traces, error) {
	const before, after = 2, 4 // lines that are shown
	runs := Pair[TestRun]{a, b}
	differing, err := fields.Differing(a.Scenario, b.Scenario)
	t := Traces{Fields: append(differing, b.Changes...)}
	t.Runs = each(runs, func(r TestRun) TestVerdict {
		return TestVerdict{Argv: r.Argv, When: r.When, OK: r.Failure == "", Text: cmp.Or(r.Failure, "no failure in this run")}
	})
	lines := each(runs, func(r TestRun) []string { return strings.FieldsFunc(r.Trace, func(c rune) bool { return c == '\n' }) })
	for t.Equal < min(len(lines.A), len(lines.B)) && isSameEvent(lines.A[t.Equal], lines.B[t.Equal]) {
		t.Equal++
	}
	if t.Equal < max(len(lines.A), len(lines.B)) {
		t.common = lines.A[max(t.Equal-before, 0):t.Equal]
		t.First = new(each(lines, func(all []string) []string { return all[t.Equal:min(t.Equal+after, len(all))] }))
	}
	t.Same = t.First == nil && isSameEvent(a.Kind, b.Kind)
	return t, err
}

// times matches the time with which a line begins, and each duration, such as 1m2.5s. Other numbers count, because
// a wrong balance may be the whole difference.
var times = regexp.MustCompile(`^ *[\d.]+ |-?\b(\d+(\.\d+)?(ns|µs|ms|s|m|h))+\b`)

func isSameEvent(a, b string) bool { return slices.Equal(times.Split(a, -1), times.Split(b, -1)) }

// String returns the comparison for people.
func (t Traces) String() string {
	var b strings.Builder
	t.Runs.A.write(&b, "Run A:")
	t.Runs.B.write(&b, "Run B:")
	writeFields(&b, t.Fields)
	switch {
	case t.Same:
		b.WriteString("\nThe traces and the results are the same, times aside.\n")
	case t.First == nil:
		b.WriteString("\nThe traces are the same, times aside, but the results differ.\n")
	default:
		fmt.Fprintf(&b, "\nThe traces part at line %d:\n", t.Equal+1)
		if len(t.common) > 0 {
			writeLines(&b, "Both:", t.common)
		}
		writeLines(&b, "Run A:", t.First.A)
		writeLines(&b, "Run B:", t.First.B)
	}
	return b.String()
}

func (v TestVerdict) write(b *strings.Builder, head string) {
	fmt.Fprintf(b, "%-9s%s\n", head, cmdline.Join(v.Argv...))
	prose.Para(b, "         ", prose.If(v.When != "", v.When+": ")+v.Text)
}

func writeLines(b *strings.Builder, head string, lines []string) {
	fmt.Fprintf(b, "  %s%s\n", head, prose.If(len(lines) == 0, " no further event"))
	for _, line := range lines {
		fmt.Fprintf(b, "    %s\n", line)
	}
}
