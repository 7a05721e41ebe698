package story_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

func run(t *testing.T, file string, w func(*world.Process)) (*history.History, invariants.Verdict) {
	t.Helper()
	sc, err := scenario.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	var opts []world.Option
	if w != nil {
		opts = append(opts, world.Do(w))
	}
	h, err := runner.Run(sc, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return h, invariants.Check(h)
}

// printed returns everything that the package writes about a run.
func printed(t *testing.T, h *history.History, v invariants.Verdict, all bool) string {
	t.Helper()
	var b bytes.Buffer
	b.WriteString(story.Head(h, h.Scenario, v, findcause.Why(h.Scenario, v)).String())
	b.WriteByte('\n')
	b.WriteString(story.Draw(h, v).String())
	b.WriteByte('\n')
	if err := story.Trace(&b, h, v, story.Filter{All: all}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Each scenario in testdata has its text beside it.
func TestGolden(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d scenarios, %v", len(files), err)
	}
	for _, file := range files {
		h, v := run(t, file, nil)
		got := printed(t, h, v, false)
		golden := strings.TrimSuffix(file, ".json") + ".txt"
		recorded.File(t, golden, got)
	}
}

// Every event of every scenario has a sentence, and lines have at most 80 columns.
func TestCatalogue(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	files, err := filepath.Glob("../../generate/catalog/*.json")
	if err != nil || len(files) < 100 {
		t.Fatalf("%d scenarios, %v", len(files), err)
	}
	for _, file := range files {
		h, v := run(t, file, nil)
		var b bytes.Buffer
		if err := story.Trace(&b, h, v, story.Filter{}); err != nil {
			t.Fatal(err)
		}
		chart := story.Draw(h, v).String()
		if strings.Count(chart, "\n") == 1 {
			t.Errorf("%s: the chart has no row:\n%s", file, chart)
		}
		b.WriteString(chart)
		for line := range strings.Lines(b.String()) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 80 && strings.Contains(strings.TrimSpace(line), "  ") {
				t.Errorf("%s: %d columns: %q", file, n, line)
			}
		}
		steps := 0
		for _, l := range slices.Collect(story.Select(h, v, story.Filter{All: true})) {
			if l.Step > 0 {
				steps++
			}
			if len(strings.Fields(l.Text)) < 2 {
				t.Errorf("%s: the sentence of step %d is %q", file, l.Step, l.Text)
			}
		}
		if steps != h.Len() {
			t.Errorf("%s: %d of %d events have a sentence", file, steps, h.Len())
		}
	}
}

// A log line of a workload can't control the terminal.
func TestLogLinesAreHarmless(t *testing.T) {
	t.Parallel()
	h, v := run(t, "testdata/suspended-client.json", func(p *world.Process) { p.Logf("one\x1b[2J\ntwo") })
	for _, all := range []bool{false, true} {
		if text := printed(t, h, v, all); strings.Contains(text, "\x1b") || !strings.Contains(text, "logs: one [2J two") {
			t.Errorf("the log line is written as\n%q", text)
		}
	}
}
