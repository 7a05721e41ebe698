package application

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// prints runs the body of a test in a new process, and wants its output to match patterns. One that begins with ! must
// not match. It repeats child.Prints, which a module outside Driftlock's path cannot import.
func prints(t *testing.T, body func(), patterns ...string) {
	t.Helper()
	if os.Getenv("CHILD") != "" {
		body()
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-rapid.seed=1", "-rapid.checks=20", "-rapid.nofailfile")
	cmd.Env = append(os.Environ(), "CHILD=1", "DRIFTLOCK_V=1", "DRIFTLOCK_PROGRESS=0")
	out, _ := cmd.CombinedOutput() // the patterns say whether it fails
	text := strings.Join(strings.Fields(string(out)), " ")
	for _, pattern := range patterns {
		if positive, negated := strings.CutPrefix(pattern, "!"); regexp.MustCompile(positive).MatchString(text) == negated {
			t.Errorf("want output that matches %q, got:\n%s", pattern, out)
		}
	}
}

// besideAssembly lets a test with OwnVariables pass, although the variables of this module's package assembly stay shared.
var besideAssembly = simtest.AllowWarnings("shared-variables")

// calm returns a scenario with two clients and no faults.
func calm() sim.Scenario {
	sc := sim.Generate(sim.Service().Calm().Clients(2, 2), 1)
	sc.Clients[0].Start, sc.Clients[1].Start = 0, 0
	return sc
}

// withFault returns a calm scenario with one fault on c1.
func withFault(kind string, at, lasts time.Duration) sim.Scenario {
	sc := calm()
	sc.Faults = []scenario.Fault{{Kind: kind, On: "c1", At: clock.Duration(at), For: clock.Duration(lasts)}}
	return sc
}

// run runs one scenario in which programs have their own variables.
func run(t *testing.T, sc sim.Scenario, work sim.Workload, opts ...sim.Option) {
	t.Helper()
	simtest.Replay(t, saved(t, sc), work, append(opts, simtest.OwnVariables())...)
}

// saved returns the name of a file with a scenario.
func saved(t *testing.T, sc sim.Scenario) string {
	t.Helper()
	file := t.TempDir() + "/scenario.json"
	if err := os.WriteFile(file, sc.AppendJSON(nil), 0o666); err != nil {
		t.Fatal(err)
	}
	return file
}

// A journal collects what programs have seen. It is in no package variable, so they share it.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(p *sim.Process, values ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, strings.TrimSpace(fmt.Sprintln(append([]any{p.Client()}, values...)...)))
}

// want compares the lines, which it sorts by their clients.
func (j *journal) want(t *testing.T, lines ...string) {
	t.Helper()
	slices.SortStableFunc(j.lines, func(a, b string) int { return strings.Compare(a[:2], b[:2]) })
	if !slices.Equal(j.lines, lines) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(j.lines, "\n"), strings.Join(lines, "\n"))
	}
}
