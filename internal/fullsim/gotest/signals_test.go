package gotest

import (
	"os/exec"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// A shell stands for the go command, and its child for a test. The child sends the signal to this process, which is replay.
func TestSIGTERMEndsTheTestToo(t *testing.T) {
	testkit.Unix(t)
	const test = `trap 'echo ended; exit' TERM; kill -TERM $1; for i in $(seq 300); do sleep 0.1; done; echo still running`
	goTest := exec.Command("sh", "-c", `sh -c "$1" test $PPID; echo go has survived`, "go", test)
	var out strings.Builder
	goTest.Stdout = &out
	if err := RunGo(goTest); err == nil || out.String() != "ended\n" {
		t.Errorf("the error is %v, and the output %q", err, &out)
	}
}

// The go command ignores SIGINT while a test runs, because it counts on the terminal to send that to the test too.
func TestSIGINTReachesTheTest(t *testing.T) {
	testkit.Unix(t)
	const test = `trap 'echo ended; exit' INT; kill -INT $1; for i in $(seq 300); do sleep 0.1; done; echo still running`
	goTest := exec.Command("sh", "-c", `trap : INT; sh -c "$1" test $PPID; echo go has waited`, "go", test)
	var out strings.Builder
	goTest.Stdout = &out
	if err := runGo(goTest, 0); err != nil || out.String() != "ended\ngo has waited\n" {
		t.Errorf("the error is %v, and the output %q", err, &out)
	}
}
