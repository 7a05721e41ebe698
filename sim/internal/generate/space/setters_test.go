package space

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// TestSetters: what is set stands in every scenario, whatever else the space draws.
func TestSetters(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	const bound = 50_000 * clock.PPM
	for _, base := range []Space{DriftWide(), Faulty(), Tame(), Tame().Calm(), Tame().ForWorkload()} {
		sp := base.Drift(bound).Offsets(ms).Latency(2*ms, 3*ms).Loss(0.07).Pauses(4*ms, 5*ms).
			Buffer(6*ms).Timeouts(7*ms, 8*ms).Retry(2, 9*ms, 10*ms).Length(11 * ms).With("death").
			Edit(func(sc *scenario.Scenario) { sc.Lock.MaxHold = 12e6 })
		for seed := range uint64(100) {
			sc := Generate(sp, seed)
			if err := sc.Check(); err != nil {
				t.Fatalf("%s: %v", sc.Name, err)
			}
			path, lock, c := sc.Network.Reply, sc.Lock, sc.Clients[0].Clock
			pause := slices.IndexFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == "pause" })
			isDeath := func(f scenario.Fault) bool { return f.Kind == "crash" && f.On[0] == 'c' }
			for setter, holds := range map[string]bool{
				"Drift":    c.Rate.Cmp((-bound).Rate()) >= 0 && c.Rate.Cmp(bound.Rate()) <= 0,
				"Offsets":  c.Offset >= -1e6 && c.Offset <= 1e6,
				"Latency":  path.Delay == network.Delay{Law: network.Uniform, Min: 2e6, Max: 3e6},
				"Loss":     path.LossPPM == 70_000 && sc.Network.QuietFrom == 0,
				"Pauses":   pause >= 0 && sc.Faults[pause].For >= 4e6 && sc.Faults[pause].For <= 5e6,
				"Buffer":   lock.Buffer == 6e6,
				"Timeouts": lock.NodeTimeout == 7e6 && lock.GiveUp == 8e6,
				"Retry":    lock.Retry == scenario.Retry{Tries: 2, Min: 9e6, Max: 10e6, Outage: lock.Retry.Outage},
				"Length":   sc.Until == 11e6,
				"With":     slices.ContainsFunc(sc.Faults, isDeath),
				"Edit":     lock.MaxHold == 12e6,
			} {
				if !holds {
					t.Fatalf("%s does not hold in\n%s", setter, sc.AppendJSON(nil))
				}
			}
		}
	}
}

// TestScenariosStateTheirOutageBudget: with VaryLock, the budget follows what setters and edits have set. The space still has a saved
// failure that states none.
func TestScenariosStateTheirOutageBudget(t *testing.T) {
	const ms, second = time.Millisecond, time.Second
	base := Service().VaryLock().TTL(4*second).Timeouts(100*ms, second)
	for name, c := range map[string]struct {
		space Space
		want  time.Duration
	}{
		"half the TTL":     {base, 2 * second},
		"a long TTL":       {base.TTL(time.Minute), 5 * second},
		"a long timeout":   {base.Timeouts(3*second, 3*second), 6 * second},
		"a retry policy":   {base.DefaultRetry(), 2 * second},
		"an edited policy": {base.Edit(func(sc *scenario.Scenario) { sc.Lock.Retry = scenario.Retry{Tries: 2} }), 2 * second},
		"an edited budget": {base.Edit(func(sc *scenario.Scenario) { sc.Lock.Retry.Outage = 7e6 }), 7 * ms},
	} {
		sc, calmest := Generate(c.space, 1), Draw(c.space, calmest{})
		if got := time.Duration(sc.Lock.Retry.Outage); got != c.want {
			t.Errorf("%s: the budget is %v, want %v", name, got, c.want)
		}
		if !c.space.stillHas(sc, calmest) {
			t.Errorf("%s: the space disowns its scenario", name)
		}
		sc.Lock.Retry.Outage = 0
		if has, want := c.space.stillHas(sc, calmest), name != "an edited budget"; has != want {
			t.Errorf("%s: the space has the scenario without a budget: %t, want %t", name, has, want)
		}
	}
}

func TestSettersRefuseBadValues(t *testing.T) {
	for want, sp := range map[string]Space{
		"a drift of":        Tame().Drift(-1),
		"an offset of":      Tame().Offsets(-1),
		"the shorter first": Tame().Latency(2, 1),
		"a share from":      Tame().Loss(5),
		"the loss":          Tame().Loss(math.NaN()),
		"pauses of":         Tame().Pauses(-1, 1),
		"no validity":       Tame().TTL(time.Second).Buffer(time.Second),
		"a node timeout":    Tame().Timeouts(0, 1),
		"need a backoff":    Tame().Retry(0, 0, 0),
		"a length of":       Tame().Length(0),
		"class of faults":   Tame().With("paws"),
		"Edit is nil":       Tame().Edit(nil),
	} {
		if err := sp.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestClassesByTheNamesOfASummary(t *testing.T) {
	for name, class := range map[string]string{
		"client-crash": "death", "server-crash": "crash", "clock-step": "step", "server-clock-step": "step",
		"server-step": "step", "server-pause": "pause", "server-oom": "oom",
	} {
		got, want := Service().With(name), Service().With(class)
		if err := got.Check(); err != nil {
			t.Error(err)
		}
		if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(got.Without(name), want.Without(class)) {
			t.Errorf("%q is not %q", name, class)
		}
	}
	for name, want := range map[string]string{
		"server-death": `no class of faults is called "server-death"`,
		"crash-after":  `take its class, "death"`,
	} {
		if err := Service().Without(name).Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %q: %v", name, err)
		}
	}
}

func TestFactorWithExponent(t *testing.T) {
	sc := Generate(Drift(clock.PPM).Factor("2e-06"), 1)
	if sc.Lock.Factor != "0.000002" {
		t.Errorf("the factor is %q, want 0.000002", sc.Lock.Factor)
	}
}

func TestDeletedSetterRulesOutASavedFailure(t *testing.T) {
	fixed := Drift(clock.Percent).TTL(10 * time.Second).ForWorkload()
	for name, failing := range map[string]Space{"factor": fixed.Factor("0.001"), "buffer": fixed.Buffer(0)} {
		saved := Draw(failing, calmest{})
		if !fixed.stillHas(saved, Draw(fixed, calmest{})) {
			t.Errorf("%s: the file of an earlier release is ruled out, although it doesn't say what the test had set", name)
		}
		saved.SavedWith = scenario.SavedWith{Factor: saved.Lock.Factor, Buffer: saved.Lock.Buffer}
		if !failing.stillHas(saved, Draw(failing, calmest{})) {
			t.Errorf("%s: the unchanged space rules out its file", name)
		}
		if fixed.stillHas(saved, Draw(fixed, calmest{})) {
			t.Errorf("%s: the space has the default now, but keeps the file", name)
		}
	}

	// Until a search has seen a Redlock, it draws its baseline without a buffer.
	saved := Draw(fixed, calmest{})
	saved.SavedWith = scenario.SavedWith{Factor: saved.Lock.Factor, Buffer: saved.Lock.Buffer}
	if !fixed.stillHas(saved, Draw(fixed.Buffer(0), calmest{})) {
		t.Error("the space rules out a file that has the defaults")
	}
}
