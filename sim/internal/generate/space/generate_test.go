package space

import (
	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// byRapid draws a scenario value by value, as package simtest does.
type byRapid struct{ *rapid.T }

func (d byRapid) Int(label string, low, high int64) int64 {
	return rapid.Int64Range(low, high).Draw(d.T, label)
}

func anySpace(t *rapid.T) Space {
	all := append(Spaces(), Drift(200*clock.PPM), Drift(0), Drift(900_000*clock.PPM), DriftWide().Nodes(1, 64).Clients(1, 64),
		DriftCovered().TTL(7*time.Hour).Factor("0.0123456789"), DriftWide().TTL(time.Millisecond).Factor("0.2").VaryLock(), Faulty().VaryLock())
	return rapid.SampledFrom(all).Draw(t, "space")
}

// TestDrawnScenarios: every scenario that is drawn is valid, and its text reads back as the
// same scenario.
func TestDrawnScenarios(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		sc := Draw(anySpace(t), byRapid{t})
		if err := sc.Check(); err != nil {
			t.Fatal(err)
		}
		text := sc.AppendJSON(nil)
		again, err := scenario.Parse("drawn.json", text)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		if !reflect.DeepEqual(sc, again) {
			t.Fatalf("reads back as another scenario:\n%+v\n%+v", sc, again)
		}
		if second := again.AppendJSON(nil); string(second) != string(text) {
			t.Fatalf("the text has changed:\n%s\n%s", text, second)
		}
	})
}

// TestGeneratedScenarios: every seed gives a valid scenario, which depends only on the seed and
// the space.
func TestGeneratedScenarios(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	for _, sp := range append(Spaces(), Drift(200*clock.PPM)) {
		texts := map[string]bool{}
		for seed := range uint64(500) {
			sc := Generate(sp, seed)
			if err := sc.Check(); err != nil {
				t.Fatalf("%s, seed %d: %v", sp.Name(), seed, err)
			}
			if sc.Seed != seed {
				t.Fatalf("seed %d gives a scenario with seed %d", seed, sc.Seed)
			}
			if !reflect.DeepEqual(sc, Generate(sp, seed)) {
				t.Fatalf("%s, seed %d gives two different scenarios", sp.Name(), seed)
			}
			sc.Seed, sc.Name = 0, ""
			texts[string(sc.AppendJSON(nil))] = true
		}
		if len(texts) < 495 {
			t.Errorf("%s: 500 seeds give %d scenarios", sp.Name(), len(texts))
		}
	}
}

// drift returns by which part a client's clock runs slower than a node's, and by which part it
// may. That is the condition in docs/reference/drift-math.md, f ≥ 1 − (rc/rn)(1 − g/T) − b/T, with the
// trust that the lock computes in nanoseconds.
func drift(sc *scenario.Scenario, c *scenario.Client, n *scenario.Node) (drift, budget *big.Rat) {
	ppb, err := scenario.FactorPPB(sc.Lock.Factor)
	if err != nil {
		panic(err)
	}
	ms := big.NewRat(int64(time.Duration(sc.Lock.TTL)/time.Millisecond), 1)
	ns := new(big.Rat).Mul(ms, big.NewRat(1e6, 1))
	product := new(big.Rat).Mul(ns, big.NewRat(ppb, 1e9))
	cut := new(big.Int).Neg(new(big.Int).Div(new(big.Int).Neg(product.Num()), product.Denom())) // rounded up
	trust := new(big.Rat).Sub(ns, new(big.Rat).SetInt(cut))
	trust.Sub(trust, big.NewRat(int64(sc.Lock.Buffer), 1))
	if n.Expiry == node.NonStrict {
		ns.Sub(ns, big.NewRat(1e6, 1))
	}
	budget = new(big.Rat).Sub(big.NewRat(1, 1), trust.Quo(trust, ns))
	cn, cd := c.Clock.Rate.Fraction()
	nn, nd := n.Clock.Rate.Fraction()
	ratio := new(big.Rat).Quo(big.NewRat(cn, cd), big.NewRat(nn, nd))
	return new(big.Rat).Sub(big.NewRat(1, 1), ratio), budget
}

// TestDriftIsAtItsBound: in the space "drift", clocks never drift by more than the lock allows
// for, and often by exactly as much. In "drift-wide", the limit is 1.2 times that.
func TestDriftIsAtItsBound(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		sp    Space
		bound *big.Rat // how many times what the lock allows for
	}{
		{DriftCovered(), big.NewRat(1, 1)},
		{DriftWide(), big.NewRat(12, 10)},
		{DriftCovered().TTL(3 * time.Hour).Factor("0.012345678"), big.NewRat(1, 1)},
	} {
		const seeds = 1000
		reached, beyond := 0, 0
		for seed := range uint64(seeds) {
			sc := Generate(c.sp, seed)
			at, over := false, false
			for i := range sc.Clients {
				for j := range sc.Nodes {
					d, budget := drift(&sc, &sc.Clients[i], &sc.Nodes[j])
					over = over || d.Cmp(budget) > 0
					switch d.Cmp(budget.Mul(budget, c.bound)) {
					case 1:
						t.Fatalf("%s, seed %d: %s and %s drift by %s, more than %s", c.sp.Name(), seed, sc.Clients[i].Name, sc.Nodes[j].Name, d.FloatString(12), budget.FloatString(12))
					case 0:
						at = true
					}
				}
			}
			if at {
				reached++
			}
			if over {
				beyond++
			}
		}
		t.Logf("%s: %d of %d seeds reach the limit, %d drift by more than the lock allows for", c.sp.Name(), reached, seeds, beyond)
		if reached < seeds/4 {
			t.Errorf("%s: only %d of %d seeds reach the limit", c.sp.Name(), reached, seeds)
		}
	}
}

// labels is a Drawer that checks the labels.
type labels struct {
	Drawer
	t    *testing.T
	seen map[string]bool
}

func (d labels) Int(label string, low, high int64) int64 {
	if d.seen[label] {
		d.t.Errorf("label %q is used twice", label)
	}
	if low > high {
		d.t.Errorf("label %q: from %d to %d", label, low, high)
	}
	d.seen[label] = true
	return d.Drawer.Int(label, low, high)
}

// TestLabelsAreUsedOnce: two choices with the same label would always be the same.
func TestLabelsAreUsedOnce(t *testing.T) {
	t.Parallel()
	for _, sp := range append(Spaces(), Drift(clock.PPM), DriftWide().Nodes(64, 64).Clients(64, 64)) {
		for seed := range uint64(100) {
			Draw(sp, labels{Seeded(seed), t, map[string]bool{}})
		}
	}
}

func TestSpaceArguments(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		sp   Space
		want string // "": none
	}{
		{DriftWide().Nodes(3, 3).Clients(1, 64).TTL(time.Second).Factor("0").Without("loss"), ""},
		{Space{}, "made by Drift"},
		{DriftWide().Nodes(0, 3), "0 to 3 servers: must be within 1 to 64"},
		{DriftWide().Nodes(4, 3), "4 to 3 servers"},
		{DriftWide().Clients(1, 65), "1 to 65 clients"},
		{DriftWide().TTL(999 * time.Microsecond), "999µs: must be from 1ms"},
		{DriftWide().TTL(1 << 62), "must be from 1ms"},
		{DriftWide().Factor("1"), "must be from 0 to below 1"},
		{DriftWide().Without("los"), `did you mean "loss"?`},
		{Drift(-1), "must be from 0"},
		{Drift(1e9), "must be from 0"},
	} {
		err := c.sp.Check()
		switch {
		case c.want == "" && err != nil:
			t.Error(err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%v, want %q", err, c.want)
		}
	}
	if sp, err := FindSpace("drift-wide"); err != nil || sp.Name() != "drift-wide" {
		t.Error(sp, err)
	}
	if _, err := FindSpace("drift-wid"); err == nil || !strings.Contains(err.Error(), `did you mean "drift-wide"?`) || !strings.Contains(err.Error(), "faulty") {
		t.Error(err)
	}
}

// Scheduled jobs have TTLs of hours. Scenarios for them must be valid too.
func TestLongTTLs(t *testing.T) {
	t.Parallel()
	for _, ttl := range []time.Duration{2 * time.Hour, 7 * time.Hour} {
		for seed := range uint64(500) {
			sc := Generate(Faulty().TTL(ttl), seed)
			if err := sc.Check(); err != nil {
				t.Fatalf("a TTL of %v, seed %d: %v", ttl, seed, err)
			}
		}
	}
}
