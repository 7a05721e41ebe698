package replay

import (
	"os"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/replay/internal/cli"
)

func TestFormerCommandLines(t *testing.T) {
	testkit.Slow(t)
	lines := contentOf(t, "testdata/2636878.txt")
	clocks := contentOf(t, "internal/measurement/testdata/2636878.json")
	t.Chdir(t.TempDir())
	create(t, "clocks.json", clocks)
	for line := range strings.SplitSeq(strings.TrimSpace(lines), "\n") {
		line, removed := strings.CutPrefix(line, "! ")
		switch {
		case strings.HasPrefix(line, "#"):
		case removed:
			expect(t, line, 2, "was removed: use ")
		case strings.HasPrefix(line, "measure"): // its own tests have servers
			if err := parseFlags(line); err != nil {
				t.Errorf("replay %s: %v", line, err)
			}
		default:
			if status, out, errs := replay(line); status > 1 || out == "" {
				t.Errorf("replay %s: status %d\n%s%s", line, status, out, errs)
			}
		}
	}
}

func TestFormerSpellings(t *testing.T) {
	testkit.Slow(t)
	t.Chdir(t.TempDir())
	for former, today := range map[string]string{
		"run --space drift --seed 7":   "run drift:7",
		"run g4-slew --level all":      "run g4-slew --all",
		"run g4-slew --lock no-buffer": `run g4-slew --set lock.kind=flawed --set lock.flaws=["no-buffer"]`,
		"scenarios --print g4-slew":    "run g4-slew --print",
		"tune --runs 1 --slew-max 1s":  "tune --runs 1 --clock-error 1s",
	} {
		if status, want, _ := replay(today); expect(t, former, status) != want || want == "" {
			t.Errorf("replay %s differs from replay %s", former, today)
		}
	}
	expect(t, "search --stop 2 --no-shrink", 1, "2 violated")
	expect(t, `search --space tame --set lock.kind=flawed --set lock.flaws=["half-quorum"] --no-shrink`, 1)
	help := expect(t, "help", 0) + expect(t, "help run", 0) + expect(t, "help tune", 0)
	for _, hidden := range []string{"flaws", "--level", "--lock", "--clocks", "--slew-max"} {
		if strings.Contains(help, hidden) {
			t.Errorf("the help shows %s", hidden)
		}
	}
}

func TestFormerFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("internal/legacy/testdata")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	expect(t, "merge search/shard-1.jsonl", 4, "2/2")
	expect(t, "merge search/shard-1.jsonl search/shard-2.jsonl --out all/all.jsonl", 1)
	if contentOf(t, "all/all.jsonl") != contentOf(t, "search/whole.jsonl") {
		t.Error("the merged shards differ from the whole")
	}
	expect(t, "run all/driftlock-drift-wide-24.json", 1, "Broken:")
	expect(t, "run s35-aliased-nodes.history --html run.html", 1, "Broken:")
	if status, _, errs := replay("run workload.history"); status > 1 {
		t.Errorf("a recording needs no code, but: %s", errs)
	}
}

func TestArgumentsOfTestPassThrough(t *testing.T) {
	args := []string{"test", "-run", "TestX", "-count=1", "./..."}
	if got := cli.DoubleDashes(rootCommand(), args); !slices.Equal(got, args) {
		t.Errorf("got %q", got)
	}
}
