package simtest

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"driftlock/internal/machines"
	"driftlock/internal/shell"
	"driftlock/sim"
)

// OnMachines reports whether the test runs under "replay test". There package time, goroutines, randomness
// and net.Dial follow the simulated machine of the code that uses them. See docs/unmodified-code.md.
func OnMachines() bool { return machines.Enabled() }

// RequireMachines fails the test unless it runs under "replay test". Call it first in a test whose code reads
// package time or dials by address: under "go test" its clock would never be wrong, and it would dial for real.
func RequireMachines(t testing.TB) {
	t.Helper()
	if !OnMachines() {
		t.Fatalf(`this test needs simulated machines, which "go test" does not provide. %s`, useMachines(t))
	}
}

func useMachines(t testing.TB) string {
	return fmt.Sprintf("Run it with:\n\tgo tool replay test -run %s\n"+
		"If the module lacks that tool: go get -tool driftlock/cmd/replay", shell.Join(pattern(t.Name()), importPath()))
}

// stamped returns a scenario that records whether it was found on machines.
func stamped(sc sim.Scenario) sim.Scenario {
	sc.ReplayTest = machines.Platform()
	return sc
}

// checkMachines returns an error if a saved scenario needs machines and there are none. It logs if the
// scenario was found with another Go.
func checkMachines(t testing.TB, file string, sc sim.Scenario) error {
	t.Helper()
	if sc.ReplayTest == "" || sc.ReplayTest == machines.Platform() {
		return nil
	}
	if !OnMachines() {
		return fmt.Errorf(`%s was found on simulated machines (%s), so "go test" cannot repeat it. %s`,
			file, sc.ReplayTest, useMachines(t))
	}
	t.Logf("%s was found with %s, and this is %s. Goroutines may run in another order, so a pass shows no fix.",
		file, sc.ReplayTest, machines.Platform())
	return nil
}

// testCommand returns the command that builds a test as this one was built. On machines it names the
// version of Go, because another may run goroutines in another order.
func testCommand() string {
	if !OnMachines() {
		return machines.TestCommand()
	}
	version := regexp.MustCompile(`^[\w.]+`).FindString(runtime.Version())
	return "GOTOOLCHAIN=" + version + " " + machines.TestCommand()
}

// withMachinesEnv makes a command that calls the go command build as this binary was built.
func withMachinesEnv(command string) string {
	if !OnMachines() {
		return command
	}
	return fmt.Sprintf(`(eval "$(%s --env)"; %s)`, testCommand(), command)
}

// unknownDial returns the error that the code got for dialling an address that is not simulated, or "".
func unknownDial(h *sim.History) string {
	for _, text := range h.Texts {
		if strings.Contains(text, machines.UnknownAddress) {
			return text
		}
	}
	return ""
}
