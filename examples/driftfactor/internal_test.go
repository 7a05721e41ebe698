package main

import (
	"os/exec"
	"strings"
	"testing"
)

// The program prints a command, which replays a violation of its workload.
func TestReplayCommand(t *testing.T) {
	table, err := exec.Command("go", "run", ".").CombinedOutput()
	_, command, found := strings.Cut(string(table), "Replay: ")
	command, _, _ = strings.Cut(command, "\n")
	if err != nil || !found {
		t.Fatalf("%v\n%s", err, table)
	}
	trace, err := exec.Command("sh", "-c", command).CombinedOutput()
	if err == nil || !strings.Contains(string(trace), "Broken:") {
		t.Errorf("%s: %v\n%s", command, err, trace)
	}
}
