package sim

import (
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"testing"
	"time"
)

// quiet returns a scenario of one client without delays.
func quiet() Scenario {
	sc := scenario.Plain(1, 3)
	sc.Network = network.Config{}
	return sc
}

// TestLockWithoutNodes: if a lock asks no node, only two-holders is checked.
func TestLockWithoutNodes(t *testing.T) {
	t.Parallel()
	sc := quiet()
	sc.Clients = scenario.Plain(2, 3).Clients
	v, err := Test(sc, Do(func(p *Process) {
		p.Holds("k", time.Time{})
		p.Sleep(time.Second)
		p.Drops("k")
	}))
	if err != nil {
		t.Fatal(err)
	}
	if len(v.Violations) != 1 || v.Violations[0].Invariant != scenario.TwoHolders || v.Violations[0].Margin != -time.Second {
		t.Errorf("%+v, want only two-holders, by 1s", v.Violations)
	}
	if m, ok := v.Margin(); ok {
		t.Errorf("margin %v, want none, because no node has a key", m)
	}
}

// TestHoldsAfterTheDeadline: code that works on after the deadline of its token reports that
// with Holds. That is one lease, which may last longer than its keys.
func TestHoldsAfterTheDeadline(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		work time.Duration
		ends int64
		ok   bool
	}{
		{"in time", 9 * time.Second, 9000 * milli, true},
		{"between the deadline and the end of the keys", 9950 * time.Millisecond, 9950 * milli, true},
		{"too long", 11 * time.Second, 11_000 * milli, false},
	} {
		v, err := Test(quiet(), Do(func(p *Process) {
			l := p.Lock()
			token, err := l.Acquire(p.Context(), "k", 10*time.Second)
			if err != nil {
				return
			}
			p.Holds("k", time.Time{})
			p.Sleep(c.work)
			l.Release(p.Context(), "k", token)
		}))
		if err != nil {
			t.Fatal(err)
		}
		if len(v.Leases) != 1 || v.Leases[0].TrustEnds != c.ends || (len(v.Broken()) == 0) != c.ok || !c.ok && (len(broken(v, scenario.TrustedTooLong)) != 1 || len(v.Violations) != 1) {
			t.Errorf("%s: %+v; %v", c.name, v.Leases, v.Violations)
		}
	}
}
