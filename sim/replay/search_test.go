package replay

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim"
)

// A plain search reports the first violation from seed 1, saves it, and never replaces another file.
func TestPlainSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	out := expect(t, "search", 1, "from seed 1", "TTL 10s; drift factor 0.01 Broken:", "both held the lock")
	if explicit := expect(t, "search --first 1", 1); explicit != out {
		t.Errorf("--first 1 changes the search:\n%s", explicit)
	}
	file := strings.TrimPrefix(printed(t, out, "Replay:"), "run ")
	if strings.Count(out, "Replay:") != 1 || !strings.HasSuffix(out, " run "+file+"\n") {
		t.Errorf("the report does not end with its one line Replay:\n%s", out)
	}
	create(t, file, "mine")
	expect(t, printed(t, expect(t, "search", 1), "Replay:"), 1, "both held the lock")
	if contentOf(t, file) != "mine" {
		t.Error("the search has replaced a file")
	}
}

func TestSearchCountsWhatItExcused(t *testing.T) {
	var held, excused, idle int
	for seed := range uint64(100) {
		switch v, err := sim.Test(sim.Generate(sim.Faulty(), seed+1)); {
		case err != nil:
			t.Fatal(err)
		case !v.OK():
			excused++
		case len(v.Leases) == 0:
			idle++
		default:
			held++
		}
	}
	expect(t, "search --space faulty --bugs --seeds 100", 0,
		fmt.Sprintf(" %d held, %d had violations", held, excused), fmt.Sprintf(" %d granted no lock", idle))
}

func TestSearchSet(t *testing.T) {
	testkit.Thorough(t)
	t.Chdir(t.TempDir())
	expect(t, "search --seeds 30 --set lock.factor=0.02", 0, "30 held")
	expect(t, "search --seeds 30 --set lock.factor=0.02 --set nodes.E.clock.rate=1", 0, "--set does not fit")
	expect(t, "search --set lock.factr=0.02", 2, `did you mean "factor"`)
	expect(t, "search --seeds 3 --set network.request.loss_ppm=1000000", 2, "is inconclusive")
	out := expect(t, "search --space drift --seeds 20 --set lock.factor=0 --records r.jsonl", 1)
	again := printed(t, out, "trusted-too-long")
	expect(t, again, 1, "drift factor 0")
	expect(t, "run "+strings.Replace(strings.Fields(again)[1], "drift", "r.jsonl", 1), 1, "drift factor 0")
}

// A search is judged as a whole, whether it runs at once, in shards, or from its record.
func TestInconclusiveSearch(t *testing.T) {
	for set, want := range map[string]string{
		"until=2s":                         "most runs ended before their first holder was done, so the search is inconclusive",
		"network.request.loss_ppm=1000000": "no lock was granted, so the search is inconclusive",
	} {
		t.Chdir(t.TempDir())
		search := "search --factor 0.02 --seeds 20 --set " + set
		expect(t, search+" --records all.jsonl", 2, want)
		expect(t, search+" --records all.jsonl", 2, want)
		expect(t, search+" --shard 1/2 --records a.jsonl", 0)
		expect(t, search+" --shard 2/2 --records b.jsonl", 0)
		expect(t, "merge a.jsonl b.jsonl", 2, want)
	}
}

// An interrupter sends this process a Ctrl-C when the command first prints.
type interrupter struct{ text bytes.Buffer }

func (w *interrupter) Write(p []byte) (int, error) {
	if w.text.Len() == 0 {
		process, err := os.FindProcess(os.Getpid())
		if err == nil {
			err = process.Signal(os.Interrupt)
		}
		if err != nil {
			return 0, err
		}
	}
	return w.text.Write(p)
}

func TestInterruptedSearch(t *testing.T) {
	testkit.Unix(t)
	var w interrupter
	status := execute(strings.Fields("search --space drift --bugs --first 7 --seeds 100k"), &w, &w)
	out := w.text.String()
	_, rest, _ := strings.Cut(out, "Interrupted after ")
	var done int
	if _, err := fmt.Sscan(rest, &done); err != nil || status != 4 {
		t.Fatalf("status %d:\n%s", status, out)
	}
	want := fmt.Sprintf("search --bugs --space drift --first %d --seeds %d", 7+done, 100_000-done)
	if got := printed(t, out, "Resume:"); got != want {
		t.Errorf("it resumes with %q, want %q", got, want)
	}
}
