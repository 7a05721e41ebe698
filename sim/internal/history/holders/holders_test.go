package holders

import (
	"slices"
	"testing"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

func TestHoldsEndAtALossAReleaseOrACrash(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Faults = []scenario.Fault{{Kind: fault.Crash, On: "c2", At: 5, For: 1}, {Kind: fault.Crash, On: "c2", At: 35}}
	first, second := new(Lease), new(Lease)
	var log Log
	for step, c := range []Change{
		{Lease: first, Kind: Granted, At: 10},
		{Lease: second, Kind: Granted, At: 15, Client: 1},
		{Lease: first, Kind: Lost, At: 20},
		{Lease: first, Kind: Regained, At: 30},
		{Lease: first, Kind: Released, At: 40},
		{Lease: first, Kind: ReleaseFailed, At: 50},
	} {
		c.After = step
		log.Add(c)
	}
	check := func(l *Log, want ...[3]int64) {
		t.Helper()
		var got [][3]int64
		for _, hold := range l.Holds(&sc) {
			got = append(got, [3]int64{int64(hold.Number), hold.At, hold.Ends})
		}
		if !slices.Equal(got, want) {
			t.Errorf("want the numbers, beginnings and ends %v, got %v", want, got)
		}
	}
	check(&log, [3]int64{1, 10, 20}, [3]int64{2, 15, 35}, [3]int64{1, 30, 40})
	check(log.Until(0, 15), [3]int64{1, 10, scenario.Never})
}
