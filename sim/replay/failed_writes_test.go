//go:build linux || darwin

package replay

import (
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"driftlock/internal/job"
	"driftlock/internal/testkit"
)

const lineVariable = "REPLAY_ON_A_FULL_DISK"

// Each command prints its result and then the error, and leaves all files as they were.
func TestFullDisk(t *testing.T) {
	testkit.Thorough(t)
	if line := os.Getenv(lineVariable); line != "" {
		os.Exit(execute(strings.Fields(line), os.Stdout, os.Stderr))
	}
	binary, _ := os.Executable()
	t.Chdir(t.TempDir())
	expect(t, tinySweep+" --out report", 0)
	expect(t, "run chrony-slew --html page.html", 1)
	expect(t, "search --seeds 10 --records search.jsonl", 1)
	before := filesHere(t)
	for _, c := range []struct{ line, blocks, result string }{
		{"search", "0", "Replay:"},
		{"search --seeds 50 --records ../new.jsonl", "1", "Of 50 seeds"},
		{"shrink slow-clock", "0", `"clients":`},
		{"run slow-clock --html page.html --json", "1", `"violations":`},
		{"merge search.jsonl --out merged.jsonl", "0", "Of 10 seeds"},
		{"tune --factor 0.03,0.04 --nodes 1 --runs 1 --out report", "8", "0.04"}, // the CSV fits, and the page does not
	} {
		cmd := exec.Command("sh", "-c", `ulimit -f "$1" && exec "$0" -test.run='^TestFullDisk$'`, binary, c.blocks)
		cmd.Env = append(os.Environ(), lineVariable+"="+c.line)
		out, _ := cmd.CombinedOutput()
		result, failure, _ := strings.Cut(string(out), "replay: write ")
		if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(result, c.result) || !strings.Contains(failure, "too large") {
			t.Errorf("replay %s: %v, want status 2, %q and then the error:\n%s", c.line, cmd.ProcessState, c.result, out)
		}
		if !maps.Equal(filesHere(t), before) {
			t.Fatalf("replay %s has changed the files", c.line)
		}
	}
}

// A failingWriter has lost its reader, or its disk is full.
type failingWriter syscall.Errno

func (w failingWriter) Write([]byte) (int, error) { return 0, syscall.Errno(w) }

func TestLostOutputIsNoPass(t *testing.T) {
	testkit.Thorough(t)
	t.Chdir(t.TempDir())
	for line, status := range map[string]int{
		"run slow-clock --all":               1,
		"run slow-clock --json":              1,
		"run slow-clock --factor 0.5":        0,
		"shrink slow-clock":                  1,
		"shrink slow-clock --print":          1,
		"diff slow-clock --factor 0.5":       1,
		"search --all --seeds 0":             1, // it ends when nobody reads it
		"search --space drift --seeds 2":     0,
		"tune --clock chrony --ttl 2h":       0,
		"tune --drift 2% --factor 1% --json": 1,
		"scenarios":                          0,
	} {
		if got := execute(strings.Fields(line), failingWriter(syscall.EPIPE), io.Discard); got != status {
			t.Errorf("replay %s: status %d with a closed pipe, want %d", line, got, status)
		}
		var errs strings.Builder
		got := execute(strings.Fields(line), failingWriter(syscall.ENOSPC), &errs)
		if got != 2 || !strings.Contains(errs.String(), "no space left") {
			t.Errorf("replay %s: status %d on a full disk, want 2 and the error:\n%s", line, got, &errs)
		}
	}
}

func TestPageDoesNotReplaceTheJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	stdout, err := os.Create("out")
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	var errs strings.Builder
	status := execute(strings.Fields("run slow-clock --json --html out"), stdout, &errs)
	if status != 2 || !strings.Contains(errs.String(), "choose another name") {
		t.Errorf("status %d, want a refusal:\n%s", status, &errs)
	}
}

// filesHere returns the text of each file below the current folder.
func filesHere(t *testing.T) map[string]string {
	texts := map[string]string{}
	filepath.WalkDir(".", func(file string, entry fs.DirEntry, _ error) error {
		if !entry.IsDir() {
			texts[file] = contentOf(t, file)
		}
		return nil
	})
	return texts
}

func TestRecordInUseIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	const search = "search --space drift --seeds 2 --records "
	expect(t, search+"other.jsonl", 0)
	release, err := job.Claim("both.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	os.Symlink("both.jsonl", "link.jsonl")
	for _, line := range []string{search + "both.jsonl", search + "link.jsonl", tinySweep + " --records both.jsonl", "merge other.jsonl --out both.jsonl"} {
		expect(t, line, 2, "is in use")
	}
	release()

	create(t, ".both.jsonl.lock", "") // as a kill leaves it
	expect(t, search+"both.jsonl", 0)
	if left, _ := filepath.Glob(".*"); len(left) > 0 {
		t.Errorf("%q is left", left)
	}
}
