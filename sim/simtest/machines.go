package simtest

import (
	"fmt"
	"testing"

	"driftlock/internal/cmdline"
	"driftlock/internal/overlay/hooks"
	"driftlock/sim"
)

// OnMachines reports whether the test runs under "replay test". There package time, goroutines, randomness
// and net.Dial follow the simulated machine of the code that uses them. See docs/unmodified-code.md.
func OnMachines() bool { return hooks.Enabled() }

// RequireMachines fails the test unless it runs under "replay test". Call it first in a test whose code reads
// package time or dials by address: under "go test" its clock would never be wrong, and it would dial for real.
func RequireMachines(t testing.TB) {
	t.Helper()
	if !OnMachines() {
		t.Fatalf(`this test needs simulated machines, which "go test" does not provide. %s`, useMachines(t))
	}
}

func useMachines(t testing.TB) string {
	return fmt.Sprintf("Run it with:\n\t%s\n"+
		"If the module lacks that tool: go get -tool driftlock/cmd/tool/replay", cmdline.TestNamed(t.Name()).OnMachines())
}

// stamped returns a scenario that records whether it was found on machines.
func stamped(sc sim.Scenario) sim.Scenario {
	sc.ReplayTest = cmdline.Platform()
	return sc
}

// noteVersions logs if a saved scenario was found with another version of a database.
func (r reporter) noteVersions(file string, sc sim.Scenario) {
	r.t.Helper()
	for _, c := range sc.Clients {
		if now := r.judge.Config().Products()[c.Name]; c.Store != "" && now != "" && now != c.Store {
			r.t.Logf("%s was found with %s, and this is %s. The run may differ, so a pass shows no fix.", file, c.Store, now)
		}
	}
}

// checkMachines returns an error if a saved scenario needs machines and there are none. It logs if the
// scenario was found with another Go.
func checkMachines(t testing.TB, file string, sc sim.Scenario) error {
	t.Helper()
	if sc.ReplayTest == "" || sc.ReplayTest == cmdline.Platform() {
		return nil
	}
	if !OnMachines() {
		return fmt.Errorf(`%s was found on simulated machines (%s), so "go test" cannot repeat it. %s`,
			file, sc.ReplayTest, useMachines(t))
	}
	t.Logf("%s was found with %s, and this is %s. Goroutines may run in another order, so a pass shows no fix.",
		file, sc.ReplayTest, cmdline.Platform())
	return nil
}
