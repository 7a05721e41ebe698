package scenario_test

import (
	"bytes"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

func TestMethodsSetTheFieldsOfOneCopy(t *testing.T) {
	plain := scenario.Plain(2, 3)
	got := plain
	got.Start("c2", time.Second)
	got.Drift("c1", -3*clock.Percent)
	got.Drift("B", 200*clock.PPM)
	got.Pause("c1", time.Second, 15*time.Second)
	got.Crash("A", 2*time.Second, 0)
	got.Step("B", 3*time.Second, -time.Second)
	got.Length(20 * time.Second)
	got.Partition([]string{"c1"}, []string{"A", "B"}, time.Second, 5*time.Second)
	if err := got.Check(); err != nil {
		t.Fatal(err)
	}

	const second = clock.Duration(time.Second)
	want := scenario.Plain(2, 3)
	if !bytes.Equal(plain.AppendJSON(nil), want.AppendJSON(nil)) {
		t.Errorf("the original has changed: %#v", plain)
	}
	want.Clients[1].Start = second
	want.Clients[0].Clock.Rate, want.Nodes[1].Clock.Rate = clock.Ratio(97, 100), clock.Ratio(10002, 10000)
	want.Faults = []scenario.Fault{
		{Kind: "pause", On: "c1", At: second, For: 15 * second},
		{Kind: "crash", On: "A", At: 2 * second},
		{Kind: "step", On: "B", At: 3 * second, By: -second},
	}
	want.Until = 20 * second
	want.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A", "B"}, At: second, For: 5 * second}}
	if !bytes.Equal(got.AppendJSON(nil), want.AppendJSON(nil)) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestUnknownMachineOrLateTimeIsRefused(t *testing.T) {
	sc := scenario.Plain(2, 3)
	const noMachine = `scenario: no machine is called "c3": choose among c1, c2, A, B, C`
	sc.Length(30 * time.Second)
	const tooLate = "scenario: 30s is too late, because the run ends at 30s: choose an earlier time, or call Length first"
	for _, c := range []struct {
		call func()
		want string
	}{
		{func() { sc.Start("A", 0) }, `scenario: no client is called "A": choose among c1, c2`},
		{func() { sc.Drift("c3", clock.Percent) }, noMachine},
		{func() { sc.Step("c3", 0, time.Second) }, noMachine},
		{func() { sc.Pause("c3", 0, time.Second) }, noMachine},
		{func() { sc.Crash("c3", 0, 0) }, noMachine},
		{func() { sc.Partition([]string{"c3"}, []string{"A"}, 0, 0) }, noMachine},
		{func() { sc.Partition([]string{"c1"}, []string{"A", "c3"}, 0, 0) }, noMachine},
		{func() { sc.Start("c1", 30*time.Second) }, tooLate},
		{func() { sc.Step("A", 30*time.Second, time.Second) }, tooLate},
		{func() { sc.Pause("c1", 30*time.Second, time.Second) }, tooLate},
		{func() { sc.Crash("A", 30*time.Second, 0) }, tooLate},
		{func() { sc.Partition([]string{"c1"}, []string{"A"}, 30*time.Second, 0) }, tooLate},
	} {
		func() {
			defer func() {
				if got := recover(); got != c.want {
					t.Errorf("got the panic %v, want %s", got, c.want)
				}
			}()
			c.call()
		}()
	}
}

// A fault that could never happen makes the scenario invalid, so no test passes without it.
func TestFaultWithoutEffectIsRefused(t *testing.T) {
	for name, edit := range map[string]func(*scenario.Scenario){
		"a pause of no length":      func(sc *scenario.Scenario) { sc.Pause("c1", time.Second, 0) },
		"a pause after the end":     func(sc *scenario.Scenario) { sc.Pause("c1", 9*time.Second, 1); sc.Length(time.Second) },
		"a crash before the start":  func(sc *scenario.Scenario) { sc.Crash("A", -time.Second, 0) },
		"a step by nothing":         func(sc *scenario.Scenario) { sc.Step("A", time.Second, 0) },
		"a start after the end":     func(sc *scenario.Scenario) { sc.Start("c1", 9*time.Second); sc.Length(time.Second) },
		"a partition with one side": func(sc *scenario.Scenario) { sc.Partition([]string{"c1"}, nil, 0, 0) },
	} {
		sc := scenario.Plain(2, 3)
		edit(&sc)
		if sc.Check() == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
