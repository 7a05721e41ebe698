package space

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A setting is one call of a method of Space, with what its godoc promises.
type setting struct {
	method, class string
	args          string
	set           func(Space) Space

	always    func(*scenario.Scenario) bool // nil: it promises nothing of a single scenario
	sometimes func(*scenario.Scenario) bool // shows that scenarios use what it allows; nil: it only forbids
}

func (s setting) String() string { return s.method + "(" + s.class + s.args + ")" }

func (s setting) is(method string, classes ...string) bool {
	return s.method == method && (len(classes) == 0 || slices.Contains(classes, s.class))
}

// magnitude generates a number from low to high, of any order of magnitude.
func magnitude[T ~int64](by Seeded, label string, low, high T) T {
	return max(low, T(by.Int(label, int64(high/2), int64(high))>>by.Int(label+".shift", 0, 10)))
}

// settingsOf returns a call of each method, with arguments from a seed.
func settingsOf(by Seeded, classes []string) []setting {
	pause := magnitude(by, "pause", time.Millisecond, 10*time.Second)
	all := []setting{
		driftSetting(magnitude(by, "drift", 4*clock.PPM, 4000*clock.PPM)),
		skewSetting(2 * magnitude(by, "skew", 10*time.Millisecond, 10*time.Second)),
		offsetsSetting(magnitude(by, "offsets", time.Millisecond, time.Minute)),
		pausesSetting(pause, 2*pause),
		lengthSetting(magnitude(by, "length", 20*time.Second, 10*time.Minute)),
		{method: "Calm", set: Space.Calm, always: isCalm},
	}
	for _, class := range classes {
		has := func(sc *scenario.Scenario) bool { return hasClass(sc, class) }
		lacks := func(sc *scenario.Scenario) bool { return !hasClass(sc, class) }
		all = append(all,
			setting{method: "With", class: class, set: func(sp Space) Space { return sp.With(class) }, sometimes: has},
			setting{method: "Without", class: class, set: func(sp Space) Space { return sp.Without(class) }, always: lacks})
	}
	return all
}

func driftSetting(bound clock.Drift) setting {
	drift := func(sc *scenario.Scenario) clock.Drift {
		return clock.Drift(scenario.ClockBound{}.Including(sc).DriftPPM) * clock.PPM // rounded up
	}
	return setting{
		method: "Drift", args: bound.String(),
		set:       func(sp Space) Space { return sp.Drift(bound) },
		always:    func(sc *scenario.Scenario) bool { return drift(sc) < bound+clock.PPM },
		sometimes: func(sc *scenario.Scenario) bool { return max(drift(sc)-bound, bound-drift(sc)) <= clock.PPM },
	}
}

func skewSetting(most time.Duration) setting {
	return setting{
		method: "Skew", args: most.String(),
		set:       func(sp Space) Space { return sp.Skew(most) },
		always:    func(sc *scenario.Scenario) bool { return machine.Skew(sc) <= clock.Duration(most) },
		sometimes: func(sc *scenario.Scenario) bool { return machine.Skew(sc) == clock.Duration(most) },
	}
}

func offsetsSetting(most time.Duration) setting {
	return setting{
		method: "Offsets", args: most.String(),
		set:       func(sp Space) Space { return sp.Offsets(most) },
		always:    func(sc *scenario.Scenario) bool { return largestOffset(sc) <= clock.Duration(most) },
		sometimes: func(sc *scenario.Scenario) bool { return largestOffset(sc) > clock.Duration(most)*9/10 },
	}
}

func pausesSetting(low, high time.Duration) setting {
	holds := func(sc *scenario.Scenario) bool {
		isWrong := func(f scenario.Fault) bool {
			isOnClient := !isServer(sc, f.On) && !isHost(sc, f.On)
			return f.Kind == fault.Pause && (!isOnClient || f.For < clock.Duration(low) || f.For > clock.Duration(high))
		}
		return hasClass(sc, fault.Pause) && !slices.ContainsFunc(sc.Faults, isWrong)
	}
	set := func(sp Space) Space { return sp.Pauses(low, high) }
	return setting{method: "Pauses", args: fmt.Sprint(low, ", ", high), set: set, always: holds}
}

func lengthSetting(d time.Duration) setting {
	return setting{
		method: "Length", args: d.String(),
		set:    func(sp Space) Space { return sp.Length(d) },
		always: func(sc *scenario.Scenario) bool { return faultsEndOf(sc) == clock.Duration(d) },
	}
}

func largestOffset(sc *scenario.Scenario) (most clock.Duration) {
	for _, c := range sc.Clients {
		most = max(most, c.Clock.Offset, -c.Clock.Offset)
	}
	for _, n := range sc.Nodes {
		most = max(most, n.Clock.Offset, -n.Clock.Offset)
	}
	return most
}

func isCalm(sc *scenario.Scenario) bool {
	n := &sc.Network
	faults := len(sc.Faults) + len(sc.Aimed) + len(n.Cuts) + len(n.Rules)
	chances := n.Request.LossPPM + n.Reply.LossPPM + n.Request.SlowPPM + n.Reply.SlowPPM
	return faults+chances == 0 && machine.Skew(sc) == 0 && largestOffset(sc) == 0
}

// hasClass reports whether a scenario has a fault of a class.
func hasClass(sc *scenario.Scenario, class string) bool {
	is := func(f scenario.Fault) bool { return f.Kind == class }
	switch class {
	case "offset":
		return largestOffset(sc) > 0
	case "loss":
		return sc.Network.Request.LossPPM > 0
	case "slow":
		return sc.Network.Request.SlowPPM > 0
	case "partition":
		return slices.ContainsFunc(sc.Network.Cuts, func(c network.Cut) bool { return c.At > 0 })
	case "death", fault.Crash:
		is = func(f scenario.Fault) bool {
			return f.Kind == fault.Crash && isServer(sc, f.On) == (class == fault.Crash)
		}
	case fault.Rate: // a Skew turns the drift into such a fault too, but no drift here is near that of the class
		is = func(f scenario.Fault) bool {
			return slices.Contains([]clock.Rate{clock.Ratio(13, 12), clock.Ratio(11, 12), clock.Ratio(11, 10)}, f.Rate)
		}
	}
	return slices.ContainsFunc(sc.Faults, is)
}

// yieldsTo reports whether the godoc lets another setting win over this one. IsLater says that the other is called later.
func (s setting) yieldsTo(other setting, isLater bool) bool {
	if s.method == other.method && s.class == other.class {
		return isLater
	}
	switch s.method {
	case "Drift":
		return other.is("With", fault.Rate)
	case "Offsets":
		return isLater && other.is("Without", "offset")
	case "Pauses":
		return isLater && other.is("Without", fault.Pause)
	case "Calm":
		return !other.is("Without") && !other.is("Length")
	case "With":
		return isLater && other.is("Without", s.class)
	case "Without":
		setsClass := other.is("With", s.class) || s.class == fault.Pause && other.is("Pauses") ||
			s.class == "offset" && other.is("Offsets")
		return isLater && setsClass
	}
	return false
}

// calmest is the Drawer of the scenario with which Check compares a saved failure.
type calmest struct{}

func (calmest) Int(_ string, low, _ int64) int64   { return low }
func (calmest) Count(_ string, low, _ int64) int64 { return low }
func (calmest) Keep(string) int64                  { return 0 }

// checkPromises generates scenarios with some settings, until they have shown all that is promised of some.
func checkPromises(t *testing.T, base Space, first Seeded, calls ...setting) {
	t.Helper()
	const fewest, most = 6, 400
	sp := base
	var promised []setting
	for i, s := range calls {
		sp = s.set(sp)
		yields := false
		for j, other := range calls {
			yields = yields || i != j && s.yieldsTo(other, j > i)
		}
		if !yields {
			promised = append(promised, s)
		}
	}
	calmest := Draw(sp, calmest{})
	unseen := slices.DeleteFunc(slices.Clone(promised), func(s setting) bool {
		startsTogether := s.is("Skew") && !sp.allows("offset") // and only a step or a long drift uses the whole range
		return s.sometimes == nil || startsTogether
	})
	for n := range Seeded(most) {
		if n >= fewest && len(unseen) == 0 {
			return
		}
		sc := Generate(sp, uint64(first+n))
		if err := sc.Check(); err != nil {
			t.Errorf("%s with %v: %v", sc.Name, calls, err)
			return
		}
		for _, s := range promised {
			if s.always != nil && !s.always(&sc) {
				t.Errorf("%s with %v breaks the promise of %v", sc.Name, calls, s)
				return
			}
		}
		if !sp.stillHas(sc, calmest) {
			t.Errorf("%s with %v: Check would advise deleting this scenario, which the space has generated", sc.Name, calls)
			return
		}
		unseen = slices.DeleteFunc(unseen, func(s setting) bool { return s.sometimes(&sc) })
	}
	t.Errorf("%s with %v: none of %d scenarios shows %v", base.name, calls, most, unseen)
}

// promisingSpaces are the spaces from which tests start.
func promisingSpaces() []Space {
	return []Space{Service(), Service().Nodes(3, 3).Hosts("db"), Tame(), Faulty(), DriftCovered()}
}

func TestEachSettingKeepsItsPromise(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	classes := []string{
		"offset", "loss", "slow", "partition", "death",
		fault.Crash, fault.Pause, fault.Suspend, fault.Step, fault.Rate, fault.Freeze,
	}
	for _, base := range promisingSpaces() {
		for seed := range Seeded(10) {
			for _, s := range settingsOf(seed, classes) {
				checkPromises(t, base, 1000*seed, s)
			}
		}
	}
}

func TestPairsOfSettingsKeepTheirPromises(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	classes := []string{"offset", "loss", "death", fault.Pause, fault.Step, fault.Rate, fault.Freeze}
	calls := len(settingsOf(0, classes))
	var seed Seeded
	for _, base := range promisingSpaces() {
		for pair := range calls * calls {
			seed += 1000
			first, second := settingsOf(seed, classes)[pair/calls], settingsOf(seed+1, classes)[pair%calls]
			contradict := first.is("Skew") && second.is("Offsets") || first.is("Offsets") && second.is("Skew")
			if !contradict {
				checkPromises(t, base, seed, first, second)
			}
		}
	}
}

func TestCalmMayStandAnywhere(t *testing.T) {
	t.Parallel()
	calls := append(settingsOf(1, []string{"offset", "loss", fault.Pause, fault.Step}),
		setting{method: "Latency", set: func(sp Space) Space { return sp.Latency(time.Millisecond, time.Second) }},
		setting{method: "Loss", set: func(sp Space) Space { return sp.Loss(0.1) }})
	for _, base := range promisingSpaces() {
		for _, s := range calls {
			if first, last := s.set(base.Calm()), s.set(base).Calm(); !reflect.DeepEqual(Generate(first, 1), Generate(last, 1)) {
				t.Errorf("%s: it matters whether Calm comes before or after %v", base.name, s)
			}
		}
	}
}

func TestContradictionsAreErrors(t *testing.T) {
	for _, c := range []struct {
		sp   Space
		want string
	}{
		{Service().Skew(time.Second).Offsets(time.Millisecond), "Skew(1s) contradicts Offsets(1ms)"},
		{Service().Offsets(time.Millisecond).Calm().Skew(time.Second), "Skew(1s) contradicts Offsets(1ms)"},
		{Service().Durable().With("failover"), `Durable() contradicts With("failover")`},
		{Service().With("failover").Durable(), `Durable() contradicts With("failover")`},
		{Service().With("evict").Durable(), `Durable() contradicts With("evict")`},
		{Service().Durable().With("flush"), `Durable() contradicts With("flush")`},
		{Service().Pauses(15*time.Second, 20*time.Second).Length(10 * time.Second), "Length(10s) contradicts Pauses(15s, 20s)"},
		{Tame().Length(19*time.Second).Pauses(0, 20*time.Second), "Length(19s) contradicts Pauses(0s, 20s)"},
		{Service().With("cut"), `With("cut") contradicts Nodes(1, 1)`},
	} {
		if err := c.sp.Check(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
	for i, sp := range []Space{
		Service().Offsets(time.Second).Without("offset").Skew(time.Second),
		Service().Durable().With("failover").Without("failover"),
		Service().With("cut").Nodes(1, 3),
		Service().Pauses(0, time.Second).Length(time.Second),
	} {
		if err := sp.Check(); err != nil {
			t.Errorf("space %d: %v", i, err)
		}
	}
}

// A lease whose next holder times the expiry itself relies on this bound.
func TestServiceDriftsNoMoreThanItsFactorCovers(t *testing.T) {
	const mostPPM = 11_000 // the factor of 0.01, and the buffer
	for seed := range uint64(500) {
		sc := Generate(Service(), seed)
		if ppm := (scenario.ClockBound{}).Including(&sc).DriftPPM; ppm > mostPPM {
			t.Fatalf("a clock of %s drifts by %d ppm", sc.Name, ppm)
		}
	}
}

// What an edit adds belongs to the space, even if a setter rules it out.
func TestSpaceStillHasWhatItsEditsAdd(t *testing.T) {
	t.Parallel()
	fast := clock.Ratio(11, 10)
	for name, edit := range map[string]func(*scenario.Scenario){
		"a pause": func(sc *scenario.Scenario) { sc.Faults = []scenario.Fault{{Kind: fault.Pause, On: "c1", For: 1}} },
		"a flush": func(sc *scenario.Scenario) { sc.Faults = []scenario.Fault{{Kind: fault.Flush, On: "A", At: 1}} },
		"a rate": func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: fault.Rate, On: "c1", For: 1, Rate: fast}}
		},
		"a fast clock": func(sc *scenario.Scenario) { sc.Clients[0].Clock.Rate = fast },
		"loss":         func(sc *scenario.Scenario) { sc.Network.Request.LossPPM = 1 },
	} {
		plain := Service().Calm().Drift(clock.Percent)
		sp := plain.Edit(edit)
		for seed := range uint64(20) {
			sc := Generate(sp, seed)
			if !sp.stillHas(sc, Draw(sp, calmest{})) {
				t.Errorf("seed %d: the space disowns %s", seed, name)
			}
			if plain.stillHas(sc, Draw(plain, calmest{})) {
				t.Errorf("seed %d: the space without the edit has %s", seed, name)
			}
		}
	}
}
