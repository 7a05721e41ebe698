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
	want.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: second, For: 15 * second}, {Kind: "crash", On: "A", At: 2 * second}}
	want.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A", "B"}, At: second, For: 5 * second}}
	if !bytes.Equal(got.AppendJSON(nil), want.AppendJSON(nil)) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}
