package simtest_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

// seedsVariable says how many seeds TestCorrectCodeHolds tries for each workload, with 100
// scenarios each.
const seedsVariable = "DRIFTLOCK_SEEDS"

// kept works for a second under a lock that is extended in the background.
func kept(p *sim.Process) {
	redlock.Do(p.Context(), p.Lock(), "bill", 5*time.Second, func(context.Context, redlock.Token) error {
		return p.Sleep(time.Second)
	})
}

// toTheEnd holds a lock until its deadline.
func toTheEnd(p *sim.Process) {
	l := p.Lock()
	token, err := l.Acquire(p.Context(), "orders", 50*time.Second)
	if err != nil {
		return
	}
	p.Sleep(token.Remaining())
	l.Release(p.Context(), "orders", token)
}

// several uses a short TTL first, then a long one, and a random one for another key.
func several(p *sim.Process) {
	l := p.Lock()
	for range 3 {
		token, err := l.Acquire(p.Context(), "orders", 200*time.Millisecond)
		if err != nil {
			continue
		}
		if p.Rand("long", 2) == 0 && l.Extend(p.Context(), "orders", token, 5*time.Second) == nil {
			p.Sleep(4 * time.Second)
		}
		l.Release(p.Context(), "orders", token)
	}
	ttl := time.Duration(10+p.Rand("ttl", 9990)) * time.Millisecond
	if token, err := l.Acquire(p.Context(), "parcels", ttl); err == nil {
		p.Sleep(token.Remaining())
		l.Release(p.Context(), "parcels", token)
	}
}

// another uses a new TTL each time.
func another(p *sim.Process) {
	l := p.Lock()
	for range 3 {
		ttl := time.Second + time.Duration(p.Clock().Now().UnixNano()%9e9)
		token, err := l.Acquire(p.Context(), "orders", ttl)
		if err != nil {
			continue
		}
		p.Sleep(token.Remaining())
		l.Release(p.Context(), "orders", token)
	}
}

// TestCorrectCodeHolds: if scenarios contain only what the lock must withstand, correct code
// fails with no seed, whatever TTL it uses.
func TestCorrectCodeHolds(t *testing.T) {
	testkit.Thorough(t)
	for _, c := range []struct {
		name  string
		sp    sim.Space
		w     sim.Workload
		seeds []int // with which the code failed when scenarios were drawn for other TTLs
	}{
		{"kept", sim.Tame(), kept, []int{2, 5, 17, 102, 114, 127, 141, 156}},
		{"to the end", sim.DriftCovered(), toTheEnd, []int{105, 121, 130, 140, 146, 148, 149, 163, 167}},
		{"several", sim.Tame(), several, nil},
		{"several of one", sim.Tame().TTL(time.Second), several, nil},
		{"another", sim.Tame(), another, nil},
	} {
		checks, seeds := 12, slices.Clone(c.seeds)
		for seed := range 5 {
			seeds = append(seeds, 1000+seed)
		}
		if n, _ := strconv.Atoi(os.Getenv(seedsVariable)); n > 0 {
			checks, seeds = 100, c.seeds
			for seed := range n {
				seeds = append(seeds, 1+seed)
			}
		}
		setFlag(t, "rapid.checks", fmt.Sprint(checks))
		for _, seed := range seeds {
			t.Run(fmt.Sprintf("%s/%d", c.name, seed), func(t *testing.T) {
				setFlag(t, "rapid.seed", fmt.Sprint(seed))
				simtest.Check(t, c.sp, c.w)
			})
		}
	}
}

// setFlag sets a flag until the test ends.
func setFlag(t *testing.T, name, value string) {
	was := flag.Lookup(name).Value.String()
	t.Cleanup(func() { flag.Set(name, was) })
	if err := flag.Set(name, value); err != nil {
		t.Fatal(err)
	}
}
