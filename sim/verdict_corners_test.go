package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// A server that is down or paused grants nothing. So a fault that takes its keys breaks nothing
// until it serves again.
func TestLossWhileAway(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, faults string
		breaks       []scenario.Invariant
	}{
		{"s25-async-failover", `[{"kind":"crash","on":"C","at":"1ms"},{"kind":"failover","on":"C","at":"500ms","by":"501ms"}]`, nil},
		{"s20-amnesia-restart", `[{"kind":"pause","on":"C","at":"500ms","for":"20s"},{"kind":"crash","on":"C","at":"1s","for":"200ms"}]`, nil},
		{"s20-amnesia-restart", `[{"kind":"pause","on":"C","at":"500ms","for":"750ms"},{"kind":"crash","on":"C","at":"1s","for":"200ms"}]`,
			[]scenario.Invariant{scenario.TwoHolders, scenario.TrustedTooLong}},
	} {
		v := edited(t, c.name, map[string]string{"faults": c.faults})
		if !slices.Equal(v.Broken(), c.breaks) {
			t.Errorf("%s with %s: %v", c.name, c.faults, v.Violations)
		}
	}
}

// A server whose clock is set back by an hour keeps a key for that long. After a run of 15
// seconds nobody knows whether a waiting client gets the lock in time.
func TestProgressBeyondTheRun(t *testing.T) {
	t.Parallel()
	v := edited(t, "s28-holder-crash", map[string]string{
		"nodes":  `[{"name":"A"}]`,
		"faults": `[{"kind":"crash","on":"c1","at":"10ms"},{"kind":"step","on":"A","at":"100ms","by":"-1h"}]`,
		"live":   `{"from":"200ms"}`,
	})
	if !v.OK() || !strings.Contains(strings.Join(v.Warnings, "\n"), "progress is not checked: it may take 1h0m55s") {
		t.Error(v.Violations, v.Warnings)
	}
}

func edited(t *testing.T, name string, values map[string]string) invariants.Verdict {
	t.Helper()
	sc, err := scenario.Load("internal/generate/catalog/" + name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	if sc, err = sc.With(values); err != nil {
		t.Fatal(err)
	}
	v, err := outcome.Test(sc)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// A client that got a token from another one trusts it by its own clock.
func TestTokenInOtherHands(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		clock  scenario.Clock // of the second holder
		breaks bool
	}{
		{scenario.Clock{}, false},
		{scenario.Clock{Rate: clock.Ratio(9, 10)}, true},
		{scenario.Clock{Offset: clock.Duration(time.Hour)}, false},
	} {
		sc := scenario.Plain(3, 3)
		sc.Clients[1].Clock, sc.Clients[1].ProgramClock = c.clock, scenario.Wall
		handed := ""
		v, err := outcome.Test(sc,
			world.DoAs("c1", func(p *world.Process) {
				token, _ := p.Lock().Acquire(p.Context(), "k", 10*time.Second)
				handed = token.String()
			}),
			world.DoAs("c2", func(p *world.Process) {
				p.Sleep(time.Second)
				token, _ := redlock.ParseToken(handed)
				if err := p.Lock().Extend(p.Context(), "k", token, 10*time.Second); err != nil {
					t.Error(err)
				}
				p.Sleep(token.Remaining())
			}),
			world.DoAs("c3", func(p *world.Process) {
				p.Sleep(2 * time.Second)
				if token, err := p.Lock().Acquire(p.Context(), "k", 10*time.Second); err == nil {
					p.Sleep(token.Remaining())
				}
			}))
		if err != nil || slices.Contains(v.Broken(), scenario.TwoHolders) != c.breaks || len(v.Bugs()) > 0 {
			t.Errorf("%+v: %v %v", c.clock, v.Violations, err)
		}
	}
}
