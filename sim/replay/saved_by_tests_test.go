package replay

import (
	"os"
	"strings"
	"testing"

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

func TestDownloadWithStepsRunsWithoutItsTest(t *testing.T) {
	saveAsTest(t, func(sc *scenario.Scenario) { sc.CheckedWith.LockedBy = true })
	for _, command := range []string{"run", "shrink --print", "diff --factor 0.2"} {
		expect(t, command+" saved.json", 1, "has used Driftlock's lock", "run saved.json --test=TestShip")
	}
}

func TestCommandsSayWhichLockRan(t *testing.T) {
	for _, needsOwnLock := range []bool{false, true} {
		saveAsTest(t, func(sc *scenario.Scenario) {
			if needsOwnLock {
				sc.Lock.Factor = "0.2" // Driftlock's lock is then safe
			}
		})
		for _, command := range []string{"run", "run --json", "run --set lock.factor=0.3", "diff --set seed=2", "shrink --print"} {
			_, out, errs := replay(command + " saved.json")
			if says := strings.Contains(out+errs, "has used Driftlock's lock"); says != needsOwnLock {
				t.Errorf("replay %s names the lock: %v, want %v\n%s%s", command, says, needsOwnLock, out, errs)
			}
		}
	}
}
