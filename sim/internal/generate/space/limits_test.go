package space

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/scenario"
)

// upTo draws one of two limits, or a number of any order of magnitude between them.
func upTo[T ~int | ~int64](by Seeded, label string, low, high T) T {
	between := max(low, T(by.Int(label, int64(low), int64(high))>>by.Int(label+".shift", 0, 40)))
	return []T{low, high, between, between}[by.Int(label+".which", 0, 3)]
}

// extremeSpace calls some methods of a space with arguments up to their limits. The result need not be valid.
func extremeSpace(by Seeded) (sp Space, calls []string) {
	bases := append(Spaces(), Drift(0), Service(), Service(), Service(), Service(), Service(), Service())
	sp = bases[by.Int("base", 0, int64(len(bases)-1))]
	calls = []string{sp.name}
	call := func(method string, result Space, args ...any) {
		if by.Int(method+".called", 0, 4) == 0 {
			sp, calls = result, append(calls, fmt.Sprint(method, args))
		}
	}
	span := func(label string, least time.Duration) time.Duration {
		return upTo(by, label, least, time.Duration(maxSpan))
	}
	for _, m := range []struct {
		name  string
		set   func(Space, time.Duration) Space
		least time.Duration
	}{
		{"Offsets", Space.Offsets, 0}, {"Skew", Space.Skew, 0}, {"Step", Space.Step, 0}, {"Blackout", Space.Blackout, 0},
		{"Buffer", Space.Buffer, 0}, {"Length", Space.Length, 1},
		{"Recovery", Space.Recovery, 1}, {"ShutdownGrace", Space.ShutdownGrace, 1},
	} {
		d := span(m.name, m.least)
		call(m.name, m.set(sp, d), d)
	}
	retry := func(sp Space, low, high time.Duration) Space {
		return sp.Retry(upTo(by, "tries", 0, 1_000_000), low, high)
	}
	for _, m := range []struct {
		name string
		set  func(Space, time.Duration, time.Duration) Space
	}{{"Latency", Space.Latency}, {"Pauses", Space.Pauses}, {"Timeouts", Space.Timeouts}, {"Retry", retry}} {
		a, b := span(m.name, 0), span(m.name+".other", 0)
		call(m.name, m.set(sp, min(a, b), max(a, b)), min(a, b), max(a, b))
	}
	ttl, asked := upTo(by, "ttl", time.Millisecond, maxTTL), upTo(by, "asked", time.Millisecond, 365*24*time.Hour)
	call("TTL", sp.TTL(ttl), ttl)
	call("Fit", sp.Fit(asked), asked)
	factor, drift := fmt.Sprintf("0.%09d", upTo(by, "factor", 0, 999_999_999)), upTo(by, "drift", 0, 90*clock.Percent)
	call("Factor", sp.Factor(factor), factor)
	call("Drift", sp.Drift(drift), drift)
	nodes, clients := upTo(by, "nodes", 0, scenario.MaxMachines), upTo(by, "clients", 1, scenario.MaxMachines)
	call("Nodes", sp.Nodes(nodes, nodes), nodes)
	call("Clients", sp.Clients(clients, clients), clients)
	class := allClasses[by.Int("class", 0, int64(len(allClasses)-1))].name
	call("With", sp.With(class), class)
	call("Hosts", sp.Hosts("db"))
	call("Durable", sp.Durable())
	call("VaryLock", sp.VaryLock())
	call("ForWorkload", sp.ForWorkload())
	return sp, calls
}

func checkGenerated(sp Space, seed uint64) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	sc := Generate(sp, seed)
	return sc.Check()
}

func checkExtremeSpaces(t *testing.T, spaces Seeded) {
	valid, problems := 0, 0
	for by := range spaces {
		sp, calls := extremeSpace(by)
		if sp.Check() != nil {
			continue
		}
		valid++
		if err := checkGenerated(sp, uint64(by)); err != nil {
			t.Errorf("%v, seed %d: %.200v", calls, by, err)
			problems++
		}
		if problems == 10 {
			t.FailNow()
		}
	}
	if valid < int(spaces)/4 {
		t.Errorf("only %d of %d spaces are valid", valid, spaces)
	}
}

func TestValidSpacesDrawValidScenarios(t *testing.T) {
	t.Parallel()
	checkExtremeSpaces(t, 1000)
	t.Run("thorough", func(t *testing.T) {
		testkit.Thorough(t)
		checkExtremeSpaces(t, 30_000)
	})
}

func TestLongestTTLInEverySpace(t *testing.T) {
	t.Parallel()
	for _, sp := range slices.Concat(Spaces(), []Space{Drift(clock.Percent), Service()}) {
		for seed := range uint64(60) {
			if err := checkGenerated(sp.TTL(maxTTL), seed); err != nil {
				t.Fatalf("%s, seed %d: %v", sp.name, seed, err)
			}
		}
	}
}
