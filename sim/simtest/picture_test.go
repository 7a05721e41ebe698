package simtest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/simtest/internal/reporting"
)

// The flag names a file, or a folder in which each test has a file. Two tests never use the
// same file.
func TestPictureFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, c := range []struct{ asked, test, want string }{
		{"a.html", "TestOne", "a.html"},
		{"a.html", "TestOne", "a.html"},
		{"a.html", "TestTwo/sub $", "a-TestTwo-sub_%24.html"},
		{"new/", "TestOne", "new/TestOne.html"},
		{dir, "TestOne/x", filepath.ToSlash(dir) + "/TestOne-x.html"},
	} {
		if got := reporting.OutputOf(c.asked, strings.ReplaceAll(c.test, " ", "_"), ".html"); got != c.want {
			t.Errorf("with -driftlock.html=%s, %s is drawn in %s, want %s", c.asked, c.test, got, c.want)
		}
	}
}

// The picture of a failure says what failed: a broken promise or a panic.
func TestFailuresAreDrawn(t *testing.T) {
	machines.Exclude(t)
	t.Parallel()
	for name, w := range map[string]sim.Workload{
		"trusted-too-long: c1 got the lock": func(p *sim.Process) {
			if token, err := p.Lock().Acquire(p.Context(), "k", 10e9); err == nil {
				p.Holds("k", p.Clock().Now().Add(20e9))
				p.Sleep(2 * token.Remaining())
			}
		},
		"c1 panicked in this run, at step": func(p *sim.Process) { panic("oh") },
	} {
		x := newJudge(t, w)
		sc := sim.Generate(sim.Drift(0*clock.PPM).Nodes(3, 3).Clients(1, 1), 1)
		f := x.Try(sc, judge.How{})
		if !f.Failed() {
			t.Fatalf("%s does not fail", name)
		}
		options := report.Page(f, "TestX", cmdline.TestNamed("TestX").WithScenario("file.json"), nil)
		file := filepath.Join(t.TempDir(), "new", "a.html")
		if err := page.Write(file, f.History, f.Verdict, options); err != nil {
			t.Fatal(err)
		}
		mine := filepath.Join(t.TempDir(), "README.md")
		if err := os.WriteFile(mine, []byte("# Mine\n"), 0o666); err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			file string
			over bool
		}{{file, true}, {mine, false}} {
			if err := page.Write(c.file, f.History, f.Verdict, options); (err == nil) != c.over {
				t.Errorf("writing to %s: %v", c.file, err)
			}
		}
		if text, err := os.ReadFile(mine); string(text) != "# Mine\n" {
			t.Errorf("the user's own file has changed to %q (%v)", text, err)
		}
		page, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(page), name) || !strings.Contains(string(page), "<title>TestX") || !strings.Contains(string(page), "DRIFTLOCK_SCENARIO=file.json go test") {
			t.Errorf("the page does not say %q (%v)", name, err)
		}
	}
}
