//go:build unix

package scheduler

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"driftlock/internal/testkit/machines"
)

func init() {
	switch os.Getenv("IN_INIT") {
	case "exits":
		os.Exit(3)
	case "panics":
		panic("no database")
	}
}

func TestRealInit(t *testing.T) {
	machines.Need(t)
	const ofGoTest = "-test.paniconexit0"
	run := func(ends string, args ...string) string {
		child := exec.Command(os.Args[0], append(args, "-test.run=^$")...)
		child.Env = append(os.Environ(), "IN_INIT="+ends)
		out, _ := child.CombinedOutput()
		return string(out)
	}
	for _, ends := range []string{"exits", "panics"} {
		out := run(ends, ofGoTest)
		for _, want := range []string{ends + " before any test", "real_init_test.go:", "rename init"} {
			equal(t, want+" in "+out, strings.Contains(out, want), true)
		}
	}
	equal(t, "the output of a test's own child", run("exits"), "")
	equal(t, "an exit after the tests is explained", strings.Contains(run("", ofGoTest), "before any test"), false)
}
