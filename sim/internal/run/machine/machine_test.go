package machine

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim/node"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

func drawRate(t *rapid.T) clock.Rate {
	return clock.Ratio(rapid.Int64Range(1, 9).Draw(t, "num"), rapid.Int64Range(1, 9).Draw(t, "den"))
}

// TestReach compares the calculated time with a search through all true times.
func TestReach(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		faults := make([]scenario.Fault, rapid.IntRange(0, 6).Draw(t, "faults"))
		for i := range faults {
			faults[i] = scenario.Fault{
				Kind: rapid.SampledFrom([]string{"step", "rate", "freeze", "suspend"}).Draw(t, "kind"), On: "m",
				At:   clock.Duration(rapid.Int64Range(0, 1000).Draw(t, "at")),
				For:  clock.Duration(rapid.Int64Range(0, 500).Draw(t, "for")),
				By:   clock.Duration(rapid.Int64Range(-300, 300).Draw(t, "by")),
				Rate: drawRate(t),
			}
		}
		var m node.Machine
		Set(&m, scenario.Clock{Rate: drawRate(t), Offset: 7}, faults, "m", nil)
		from, reading := rapid.Int64Range(0, 1200).Draw(t, "from"), rapid.Int64Range(0, 2000).Draw(t, "reading")
		for _, c := range []*node.Clock{&m.Wall, m.Clock(node.Monotonic), &m.Boot} {
			want := from
			for want < 20_000 && c.At(want) < reading {
				want++
			}
			if got := c.Reach(from, reading); min(got, 20_000) != want {
				t.Fatalf("%+v reaches %d at %d, want %d", c, reading, got, want)
			}
		}
	})
}

func TestFaultsOfClocks(t *testing.T) {
	t.Parallel()
	const second = 1e9
	var m node.Machine
	Set(&m, scenario.Clock{}, []scenario.Fault{
		{Kind: "step", On: "m", At: 10 * second, By: -1 * second},
		{Kind: "rate", On: "m", At: 20 * second, For: 12 * second, Rate: clock.Ratio(13, 12)},
		{Kind: "suspend", On: "m", At: 40 * second, For: 5 * second},
		{Kind: "freeze", On: "m", At: 60 * second, For: 10 * second},
		{Kind: "step", On: "other", At: 1 * second, By: 3600 * second},
	}, "m", nil)
	for _, want := range [][4]int64{ // true time, wall, monotonic and boot clock
		{9, 9, 9, 9}, {10, 9, 10, 10}, {32, 32, 33, 33}, {42, 42, 41, 43}, {50, 50, 46, 51}, {65, 60, 61, 66}, {75, 65, 71, 76},
	} {
		at := want[0] * second
		if got := [4]int64{want[0], m.Wall.At(at) / second, m.Clock(node.Monotonic).At(at) / second, m.Boot.At(at) / second}; got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	if at := m.Away.Skip(42 * second); at != 45*second {
		t.Errorf("awake at %d, want 45 s", at)
	}
}

// A quarantine counts from the crash. The boot clock measures it, which does not jump with the wall clock.
func TestQuarantine(t *testing.T) {
	t.Parallel()
	var m node.Machine
	Set(&m, scenario.Clock{Rate: clock.Ratio(2, 1)}, []scenario.Fault{
		{Kind: "crash", On: "m", At: 1000, For: 100},
		{Kind: "step", On: "m", At: 1050, By: 5000},
	}, "m", &node.Config{Quarantine: 1000})
	if at := m.Recovery(1000); at != 1500 {
		t.Errorf("serves again at %d, want 1500, because the clock runs twice as fast", at)
	}
}
