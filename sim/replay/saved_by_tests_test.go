package replay

import (
	"os"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/sim/replay/internal/lookup"
	"driftlock/sim/scenario"
)

// saveAsTest writes a failure to saved.json in a new current folder, as the test TestShip would.
func saveAsTest(t *testing.T, edit func(*scenario.Scenario)) {
	t.Helper()
	t.Chdir(t.TempDir())
	sc, err := lookup.Scenario("chrony-slew")
	if err != nil {
		t.Fatal(err)
	}
	sc = sc.Clone()
	sc.Name = "TestShip"
	edit(&sc)
	if err := os.WriteFile("saved.json", sc.AppendJSON(nil), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestRefusalOfATestsFileNamesTheWay(t *testing.T) {
	saveAsTest(t, func(sc *scenario.Scenario) {
		for i := range sc.Clients {
			sc.Clients[i].Steps = nil
		}
	})
	for _, command := range []string{"run", "shrink", "diff"} {
		expect(t, command+" saved.json", 2, "run saved.json --test=TestShip")
	}
	expect(t, "diff saved.json --set seed=2", 2, "run saved.json --set seed=2 --test=TestShip")
	expect(t, "run saved.json --set seed=2 --print", 0, `"seed": 2`)
}

func TestBuiltInClientsNeverApproveAFileThatNeedsItsTest(t *testing.T) {
	for _, mark := range []func(*scenario.Scenario){
		func(sc *scenario.Scenario) { sc.CheckedWith.LockedBy = true },
		func(sc *scenario.Scenario) { sc.CheckedWith.OwnCheck = true },
		func(sc *scenario.Scenario) { sc.Expect, sc.FailedCheck = nil, "too many leases" },
	} {
		saveAsTest(t, mark)
		for _, command := range []string{"run", "shrink --print"} {
			expect(t, command+" saved.json", 1, "has used Driftlock's lock", "run saved.json --test=TestShip")
		}
		for _, command := range []string{"run", "shrink", "diff"} {
			if out := expect(t, command+" saved.json --factor 0.2", 2, "--test=TestShip"); strings.Contains(out, "OK:") {
				t.Errorf("replay %s approves:\n%s", command, out)
			}
		}
	}
}

func TestCommandsSayWhoseSettingsRan(t *testing.T) {
	saveAsTest(t, func(*scenario.Scenario) {})
	for _, command := range []string{"run", "run --at 1s", "run --json", "run --factor 0.3", "diff --set seed=2", "shrink --print"} {
		_, out, errs := replay(command + " saved.json")
		if text := out + errs; !strings.Contains(text, "the file's settings") || !strings.Contains(text, "--test=TestShip") {
			t.Errorf("replay %s doesn't say how to check a fix:\n%s", command, text)
		}
	}
}

func TestChangedFailureThatPassesIsNoApproval(t *testing.T) {
	t.Chdir(t.TempDir())
	sc := scenario.Plain(1, 3) // as shrinking leaves it: the servers' clocks are exact
	sc.Lock.Factor, sc.ClockBound.DriftPPM = "0.001", 3000
	sc.Drift("c1", -3000*clock.PPM)
	sc.Expect = &scenario.Expect{Breaks: []scenario.Invariant{scenario.TrustedTooLong}}
	create(t, "shrunk.json", string(sc.AppendJSON(nil)))
	create(t, "copy.json", expect(t, "run shrunk.json --factor 0.004 --print", 0))

	for line, want := range map[string]string{
		"run shrunk.json --factor 0.004":         "They need a factor of 0.0059.",
		"run shrunk.json --factor 0.004 --at 1s": "They need a factor of 0.0059.",
		"diff shrunk.json --factor 0.004":        "They need a factor of 0.0059.",
		"run copy.json":                          "They need a factor of 0.0059.",
		"run shrunk.json --factor 0.0058":        "They need a factor of 0.0059.",
		"run shrunk.json --factor 0.0059":        "",
		"run shrunk.json":                        "",

		"run shrunk.json --factor 0.01 --set until=5s": "", // the holder keeps its lease, so the verdict follows that to its end
	} {
		_, out, _ := replay(line)
		if strings.HasPrefix(out, "Warning:") != (want != "") || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("replay %s must begin with a warning if, and only if, it says %q:\n%s", line, want, out)
		}
	}
}
