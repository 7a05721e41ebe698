package space

import (
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// A fault that enters a space unasked can fail each user's test. See "To add a kind of fault" in CONTRIBUTING.md.
func TestDefaultFaultsOfSpaces(t *testing.T) {
	const (
		drift   = "loss cut delay offset"
		faulty  = drift + " pause suspend crash death failover evict flush step rate freeze partition slow message fence alias exit"
		service = " restart shutdown reset loading readonly oom late-commit preempt tick statement-timeout"
	)
	for _, c := range []struct {
		sp   Space
		want string
	}{
		{DriftCovered(), drift}, {Faulty(), faulty}, {Tame(), faulty}, {Schedules(), faulty},
		{Service(), strings.NewReplacer(" suspend", "", " rate", "").Replace(faulty) + service},
	} {
		allowed := slices.DeleteFunc(namesOf(allClasses), func(class string) bool { return !c.sp.allows(class) })
		if got := strings.Join(allowed, " "); got != c.want {
			t.Errorf("the default classes of %s have changed:\n got %s\nwant %s", c.sp.name, got, c.want)
		}
		for seed := range uint64(100) {
			for _, f := range Generate(c.sp, seed).Faults {
				if !c.sp.allows(f.Kind) {
					t.Fatalf("%s draws a fault of kind %s without allowing that class", c.sp.name, f.Kind)
				}
			}
		}
	}
}

func TestWithDrawsEachKindOfFault(t *testing.T) {
	for _, kind := range fault.With(fault.OnClients | fault.OnServers) {
		sp := Service().With(kind)
		if kind == fault.Blackout {
			if err := sp.Check(); err == nil || !strings.Contains(err.Error(), "write Blackout(") {
				t.Errorf("With(%q): %v", kind, err)
			}
			sp = Service().Blackout(1e9)
		}
		if err := sp.Check(); err != nil {
			t.Fatal(err)
		}
		isDrawn := false
		for seed := range uint64(20) {
			sc := Generate(sp, seed)
			if err := sc.Check(); err != nil {
				t.Fatalf("With(%q), seed %d: %v", kind, seed, err)
			}
			isDrawn = isDrawn || slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == kind })
		}
		if !isDrawn {
			t.Errorf("With(%q) draws no fault of that kind", kind)
		}
	}
}

func TestDefaultAimedFaults(t *testing.T) {
	const want = "crash-after pause-before pause-before-reply pause-after-reply pause-before-check lost-reply lost-request " +
		"late-request error-reply late-reply late-commit silence reset-after statement-timeout preempt tick"
	sp := Service()
	var allowed []string
	for _, kind := range fault.AimedKinds {
		if sp.allowsAimed(scenario.AimedKind(kind.Name)) {
			allowed = append(allowed, kind.Name)
		}
	}
	if got := strings.Join(allowed, " "); got != want {
		t.Errorf("the default aimed faults of Service have changed:\n got %s\nwant %s", got, want)
	}
}
