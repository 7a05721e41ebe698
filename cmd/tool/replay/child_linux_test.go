package main

import (
	"os"
	"os/exec"
	"testing"
)

// TestSignalsAndExitStatus runs the test binary as the tool, and a shell script in place of the search.
func TestSignalsAndExitStatus(t *testing.T) {
	if script := os.Getenv("SEARCH_SCRIPT"); script != "" {
		os.Args = []string{"sh", "-c", script}
		os.Exit(runProgram("/bin/sh"))
	}
	const search = "; for i in $(seq 300); do sleep 0.1; done; echo still running"
	for name, c := range map[string]struct {
		script, output string
		status         int
	}{
		"a violation":          {"exit 1", "", 1},
		"the search is killed": {"kill -KILL $$", "replay: the command did not finish (signal: killed)\n", 137},
		"Ctrl-C":               {"trap 'echo found; exit 4' INT; kill -INT $PPID" + search, "found\n", 4},
		"the tool is killed":   {"kill -KILL $PPID" + search, "", -1},
	} {
		tool := exec.Command(os.Args[0], "-test.run=^TestSignalsAndExitStatus$")
		tool.Env = append(os.Environ(), "SEARCH_SCRIPT="+c.script)
		output, _ := tool.CombinedOutput() // it returns when the script has ended too
		if status := tool.ProcessState.ExitCode(); status != c.status || string(output) != c.output {
			t.Errorf("%s: exit status %d and output %q, want %d and %q", name, status, output, c.status, c.output)
		}
	}
}
