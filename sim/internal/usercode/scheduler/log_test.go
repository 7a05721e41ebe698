package scheduler

import (
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"

	"driftlock/internal/testkit/machines"
)

func TestDefaultLogger(t *testing.T) {
	var own strings.Builder
	c := computer{percent: 100}
	equal(t, "error", c.run(t, func() {
		log.Print("one")
		slog.Info("two", "n", 2)
		log.New(&own, "", 0).Print("three")
		defer log.SetOutput(log.Writer())
		log.SetOutput(&own)
		log.Print("four")
	}), nil)
	equal(t, "logged", fmt.Sprintf("%q", c.logged), `["one\n" "INFO two n=2\n"]`)
	equal(t, "written", strings.HasPrefix(own.String(), "three\n") && strings.HasSuffix(own.String(), " four\n"), true)
}

func TestExit(t *testing.T) {
	machines.Need(t)
	if os.Getenv("EXIT") != "" {
		simulate(t, 1, func() { log.Fatal("the reason") })
	}
	child := exec.Command(os.Args[0], "-test.run=^TestExit$")
	child.Env = append(os.Environ(), "EXIT=1")
	out, _ := child.CombinedOutput()
	equal(t, "output", string(out), `exits after ["the reason\n"]`)
}

func TestFailOnAMachine(t *testing.T) {
	c := computer{percent: 100, sparesTest: true}
	equal(t, "error", c.run(t, t.Fail), nil)
	equal(t, "failures", c.fails, 1)
}
