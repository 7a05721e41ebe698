package replay

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/job"
)

// shardedJobs have counts that three shards do not divide. Whole is the flag with which the job
// writes what "merge --out" does.
var shardedJobs = []struct {
	name, line, whole string
	status            int
	files             []string
}{
	{"search", "search --first 5 --seeds 40", "--records", 1, []string{""}},
	{"sweep", "tune --factor 0,0.01 --loss 0,10% --runs 8", "--out", 0, []string{"/sweep.json", "/index.html"}},
}

type closedPipe struct{}

func (closedPipe) Write([]byte) (int, error) { return 0, syscall.EPIPE }

func TestMerge(t *testing.T) {
	for _, j := range shardedJobs {
		t.Run(j.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			shard := func(i int) string { return fmt.Sprintf("%s --shard %d/3 --records %[2]d.jsonl", j.line, i) }
			expect(t, shard(1), j.status, "only shard 1/3")
			expect(t, shard(3), j.status)
			expect(t, "merge 1.jsonl 3.jsonl", 4, "shard 2/3 is missing")
			if status := execute([]string{"merge", "1.jsonl"}, closedPipe{}, io.Discard); status != 4 {
				t.Errorf("with a closed pipe, missing shards give status %d", status)
			}
			if runtime.GOOS != "windows" { // whose clock is too coarse to end a budget of 1ns before the first run
				expect(t, shard(2)+" --for 1ns", 4, "Out of time", "Resume:")
				expect(t, "merge 1.jsonl 2.jsonl 3.jsonl", 4, "shard 2/3 did not finish")
			}
			expect(t, shard(2), j.status)
			expect(t, shard(2), j.status, "Resuming") // and counts nothing twice

			expect(t, "merge 3.jsonl 1.jsonl 2.jsonl --out merged", j.status)
			expect(t, j.line+" "+j.whole+" whole", j.status)
			for _, file := range j.files {
				if contentOf(t, "merged"+file) != contentOf(t, "whole"+file) {
					t.Errorf("merged%s differs from the whole", file)
				}
			}

			expect(t, "merge 1.jsonl 1.jsonl", 2, "both shard 1/3")
			expect(t, j.line+" --records 1.jsonl", 2, "another job")
			record := contentOf(t, "2.jsonl")
			otherPlan := strings.NewReplacer(`"first":5`, `"first":6`, `"runs":8`, `"runs":9`)
			for want, text := range map[string]string{
				"cannot be read":    record[:len(record)/2],
				"is not the record": "",
				"binary of replay":  strings.Replace(record, job.Build(), "v0.0.1", 1),
				"different jobs":    otherPlan.Replace(record),
			} {
				create(t, "2.jsonl", text)
				expect(t, "merge 1.jsonl 2.jsonl 3.jsonl", 2, want)
			}
		})
	}
}

func TestGNUParallel(t *testing.T) {
	installReplay(t)
	for _, j := range shardedJobs {
		t.Chdir(t.TempDir())
		line := strings.NewReplacer("--seeds 40", "--seeds 2k", "--runs 8", "--runs 200").Replace(j.line)
		script := fmt.Sprintf(`parallel replay %s --shard {}/3 ::: 1 2 3 >/dev/null
			replay merge driftlock-*.jsonl --out merged >/dev/null
			replay %[1]s %s whole >/dev/null
			diff -rq merged whole`, line, j.whole)
		if status, out := inShell(t, script); status != 0 {
			t.Errorf("%s\n%s", script, out)
		}
	}
}

// A job that a signal stops is incomplete, and resumes to the result of one that was not stopped.
func TestSignals(t *testing.T) {
	installReplay(t)
	for _, line := range []string{"search --space drift --seeds 3k", "tune --factor 0,0.01 --runs 1500"} {
		t.Chdir(t.TempDir())
		inShell(t, "replay "+line+" --records whole")
		for signal, want := range map[os.Signal]int{os.Interrupt: 4, os.Kill: -1} {
			file := signal.String()
			var status int
			for _, delay := range []time.Duration{100 * time.Millisecond, 10 * time.Millisecond, 0, 0} {
				status = signalJob(t, line, file, signal, delay)
				if tooLate := contentOf(t, file) == contentOf(t, "whole"); !tooLate {
					break
				}
			}
			if status != want {
				t.Errorf("%s, %v: status %d, want %d", line, signal, status, want)
			}
			expect(t, "merge "+file, 4, "did not finish")
			if status, out := inShell(t, "replay "+line+" --records "+file+" && cmp whole "+file); status != 0 {
				t.Errorf("%s, %v:\n%s", line, signal, out)
			}
		}
	}
}

// signalJob starts a job, signals it some time after its record appears, and returns its exit status.
func signalJob(t *testing.T, line, record string, signal os.Signal, delay time.Duration) int {
	os.Remove(record)
	cmd := exec.CommandContext(t.Context(), "replay", strings.Fields(line+" --jobs 1 --records "+record)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for begun := time.Now(); job.KindOf(record) == ""; time.Sleep(time.Millisecond) {
		if time.Since(begun) > time.Minute {
			t.Fatal("the job wrote no record")
		}
	}
	time.Sleep(delay)
	cmd.Process.Signal(signal)
	cmd.Wait()
	return cmd.ProcessState.ExitCode()
}
