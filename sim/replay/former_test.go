package replay

import (
	"os"
	"slices"
	"testing"

	"driftlock/sim/replay/internal/cli"
)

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
