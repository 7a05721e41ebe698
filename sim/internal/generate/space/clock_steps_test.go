package space

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

func TestStepBoundsEachClockAndReachesTheBound(t *testing.T) {
	const most = 200 * time.Millisecond
	for _, sp := range []Space{Service(), Service().Calm(), Service().Hosts("db"), Faulty(), Drift(300 * clock.PPM)} {
		reached := map[string]bool{}
		for seed := range uint64(50) {
			sc := Generate(sp.Step(most), seed)
			if err := sc.Check(); err != nil {
				t.Fatal(err)
			}
			for _, f := range sc.Faults {
				if f.Kind == fault.Freeze || mostStepped(&sc) > clock.Duration(most) {
					t.Fatalf("%s has more than Step allows: %+v", sc.Name, sc.Faults)
				}
				reached[f.On] = reached[f.On] || f.Kind == fault.Step && f.By == clock.Duration(most)
			}
		}
		if !reached["A"] || !reached["c1"] {
			t.Errorf("in %s, a server and a client must step by all of the bound: %v", sp.Name(), reached)
		}
	}
}

// unshrunk is the Drawer of a property that has not shrunk anything yet.
type unshrunk struct{ Seeded }

func (d unshrunk) Count(what string, low, high int64) int64 { return d.Int(what, low, high) }

func (unshrunk) Keep(string) int64 { return 2 }

func TestPropertyStepsAClockAsItsPartitionBegins(t *testing.T) {
	const most = clock.Duration(time.Second)
	for name, c := range map[string]struct {
		sp    Space
		steps bool
		bound clock.Duration // of the sum of a clock's steps; 0: none
	}{
		"a service":     {Service(), true, 0},
		"Step":          {Service().Step(time.Duration(most)), true, most},
		"Skew":          {Service().Skew(time.Duration(most)), true, most},
		"Step(0)":       {Service().Step(0), false, 0},
		"without steps": {Service().Without("step"), false, 0},
	} {
		partitioned, stepped := 0, 0
		for seed := range Seeded(200) {
			sc := Draw(c.sp, unshrunk{seed})
			if err := sc.Check(); err != nil || c.bound > 0 && mostStepped(&sc) > c.bound {
				t.Fatalf("%s: seed %d has left the space: %v, %+v", name, seed, err, sc.Faults)
			}
			for _, cut := range sc.Network.Cuts {
				partitioned++
				if slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Step && f.At == cut.At }) {
					stepped++
				}
			}
		}
		if c.steps && 3*stepped < partitioned || !c.steps && stepped > 0 {
			t.Errorf("%s: %d of %d partitions begin with a step", name, stepped, partitioned)
		}
	}
}

func TestFastestPathKeepsWhatTheSpaceSets(t *testing.T) {
	sp := Service().Latency(2*time.Millisecond, time.Second).Loss(0.01).With("slow").Hosts("db")
	sc := Generate(sp, 1)
	sp.SpeedUp(&sc, "c2")
	fastest := network.Path{Delay: network.Delay{Min: clock.Duration(2 * time.Millisecond)}, LossPPM: 10_000}
	want := map[string]network.Path{"c2>A": fastest, "A>c2": fastest, "c2>db": fastest, "db>c2": fastest}
	if err := sc.Check(); err != nil || !reflect.DeepEqual(sc.Network.Paths, want) {
		t.Errorf("the paths are %v, want %v; error %v", sc.Network.Paths, want, err)
	}
}

func TestDerivedScenarioStaysWithinStep(t *testing.T) {
	sp := Service().Step(time.Second)
	sc := Generate(sp, 1)
	more := sc.Clone()
	more.Faults = append(more.Faults, scenario.Fault{Kind: fault.Step, On: "c1", At: 1, By: -clock.Duration(time.Second + 1)})
	if Contains(sp, more, sc) {
		t.Error("the space contains a larger step than it allows")
	}
}

func TestStepInAnyOrder(t *testing.T) {
	for name, c := range map[string]struct {
		other func(Space) Space
		drift clock.Drift
	}{
		"Durable": {Space.Durable, 100 * clock.PPM},
		"Drift":   {func(sp Space) Space { return sp.Drift(clock.Percent) }, clock.Percent},
		"Calm":    {Space.Calm, 0},
	} {
		first, last := c.other(Service().Step(time.Second)), c.other(Service()).Step(time.Second)
		if !reflect.DeepEqual(first, last) || first.bound != c.drift {
			t.Errorf("Step before %s gives a drift of %v, and after it %v; want the same space with %v", name, first.bound, last.bound, c.drift)
		}
	}
}

func TestStepRefusesContradictions(t *testing.T) {
	for want, sp := range map[string]Space{
		`contradicts Without("step")`: Service().Without("step").Step(time.Second),
		`contradicts With("step")`:    Service().Step(0).With("step"),
		`contradicts With("freeze")`:  Service().Step(time.Second).With("freeze"),
		"contradicts Skew(1ms)":       Service().Step(time.Second).Skew(time.Millisecond),
		"a step of -1s":               Service().Step(-time.Second),
	} {
		if err := sp.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %s", err, want)
		}
	}
}
