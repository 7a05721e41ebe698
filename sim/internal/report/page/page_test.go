package page

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// write changes a scenario of the catalogue, runs it, and writes its page.
func write(t *testing.T, w io.Writer, name string, o Options, change func(*scenario.Scenario)) error {
	t.Helper()
	sc, err := scenario.Load("../../generate/catalog/" + name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(&sc)
	}
	h, err := runner.Run(sc)
	if err != nil {
		t.Fatal(err)
	}
	o.Scenario = sc
	return HTML(w, h, invariants.Check(h), o)
}

// Strings of a run never become markup or scripts.
func TestHostileStringsStayText(t *testing.T) {
	t.Parallel()
	const hostile = "</script><script>alert(1)</script><img src=x onerror=alert(1)>"
	var b bytes.Buffer
	err := write(t, &b, "chrony-slew", Options{Title: hostile, Command: hostile, Failure: hostile}, func(sc *scenario.Scenario) {
		sc.About = hostile
		for i := range sc.Clients {
			for j := range sc.Clients[i].Steps {
				if sc.Clients[i].Steps[j].Key != "" {
					sc.Clients[i].Steps[j].Key = hostile
				}
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(b.String(), "<script"); n != 2 || strings.Contains(b.String(), "<img") {
		t.Errorf("the page has %d scripts, or a string of the run is markup", n)
	}
}

// A run in which no lock was granted can't have violated an invariant, so it is never green.
func TestRunWithoutGrantIsInconclusive(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*scenario.Scenario){
		"no client reaches a quorum": func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "crash", On: "A"}, {Kind: "crash", On: "B"}}
		},
		"a service asks for no lock": func(sc *scenario.Scenario) {
			sc.Service = &scenario.Service{Recovery: 1e9, Shutdown: 1e9}
			for i := range sc.Clients {
				sc.Clients[i].Steps = []scenario.Step{{Do: "sleep", For: 1e9}}
			}
		},
	} {
		var b strings.Builder
		if err := write(t, &b, "slow-clock", Options{}, change); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(b.String(), `<b class="badge inconclusive">inconclusive</b>`) {
			t.Errorf("%s, but the run is not inconclusive", name)
		}
	}
}

type full struct{}

var errFull = errors.New("disk full")

func (full) Write([]byte) (int, error) { return 0, errFull }

func TestWritersErrorIsReturned(t *testing.T) {
	t.Parallel()
	if err := write(t, full{}, "chrony-slew", Options{}, nil); !errors.Is(err, errFull) {
		t.Errorf("HTML returns %v", err)
	}
}
