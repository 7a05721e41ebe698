package space

import (
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/network"
)

func TestWorkloadGetsPartitionsOnlyWithCuts(t *testing.T) {
	drift := Drift(clock.Percent)
	for name, c := range map[string]struct {
		sp   Space
		want bool
	}{
		"steps":                  {drift, false},
		"a workload":             {drift.ForWorkload(), true},
		"without cuts first":     {drift.Without("cut").ForWorkload(), false},
		"without cuts last":      {drift.ForWorkload().Without("cut"), false},
		"calm first":             {drift.Calm().ForWorkload(), false},
		"calm last":              {drift.ForWorkload().Calm(), false},
		"calm but for cuts":      {drift.Calm().With("cut").ForWorkload(), false},
		"without partitions":     {drift.Without("partition").ForWorkload(), false},
		"partitions are its own": {drift.With("partition").Without("cut").ForWorkload(), true},
	} {
		isDrawn := false
		for seed := range uint64(40) {
			ends := func(cut network.Cut) bool { return cut.For > 0 } // a cut of the class "cut" lasts
			isDrawn = isDrawn || slices.ContainsFunc(Generate(c.sp, seed).Network.Cuts, ends)
		}
		if isAllowed := c.sp.allows("partition"); isDrawn != c.want || isAllowed != c.want {
			t.Errorf("%s: partitions are drawn: %v, and allowed: %v; want %v", name, isDrawn, isAllowed, c.want)
		}
	}
}

func TestClientsStartAsAKeyExpires(t *testing.T) {
	const ttl = clock.Duration(10 * time.Second)
	sp := Drift(clock.Percent).TTL(time.Duration(ttl)).Clients(3, 3).ForWorkload()
	inTurn := 0
	for seed := range uint64(80) {
		clients := Generate(sp, seed).Clients
		if clients[1].Start == 0 {
			continue
		}
		inTurn++
		for i := 1; i < len(clients); i++ {
			if gap := clients[i].Start - clients[i-1].Start; gap < ttl*99/100 || gap > ttl*104/100 {
				t.Errorf("seed %d: %s starts %v after the client before it", seed, clients[i].Name, gap)
			}
		}
		if late := Generate(sp.Length(15*time.Second), seed).Clients[1].Start; late != 0 {
			t.Errorf("seed %d: a client starts at %v of a run of 15 s", seed, late)
		}
	}
	if inTurn < 20 || inTurn > 40 {
		t.Errorf("clients start in turn in %d of 80 scenarios, want about 30", inTurn)
	}
}

// A latency near the node timeout would hide the short overlap that clients which start in turn are meant to show.
func TestClientsInTurnGetNoLatencyNearTheTimeout(t *testing.T) {
	sp := Drift(clock.Percent).TTL(10*time.Second).Clients(2, 2).ForWorkload()
	slowScenarios := 0
	for seed := range uint64(200) {
		sc := Generate(sp, seed)
		delay := time.Duration(sc.Network.Request.Delay.Min)
		if isNearTimeout := delay >= 125*time.Millisecond && delay <= 240*time.Millisecond; !isNearTimeout {
			continue
		}
		slowScenarios++
		if sc.Clients[1].Start > 0 {
			t.Errorf("seed %d: the clients start in turn, and a request takes %v", seed, delay)
		}
	}
	if slowScenarios < 20 {
		t.Errorf("%d of 200 scenarios have a latency near the timeout, want about 35", slowScenarios)
	}
}
