package searchjob

import (
	"reflect"
	"testing"

	"driftlock/sim/scenario"
)

// Past the limit, shards still merge into the whole, and a late bug is still kept.
func TestKeptFindings(t *testing.T) {
	const seeds = 3 * Kept
	var whole Result
	var shards [2]Result
	for seed := range uint64(seeds) {
		f := FailedSeed{Seed: seed, Invariant: scenario.TwoHolders, Bug: seed == seeds-1}
		one := Result{Seeds: 1, Violated: 1, Findings: []FailedSeed{f}}
		whole.Add(&one)
		shards[seed%2].Add(&one)
	}
	shards[1].Add(&shards[0])
	if !reflect.DeepEqual(whole, shards[1]) {
		t.Error("the merged shards differ from the whole")
	}
	if list := whole.Findings; len(list) != Kept+1 || !list[0].Bug || list[Kept].Seed != Kept-1 {
		t.Errorf("%d findings, want the bug and the first %d others", len(list), Kept)
	}
}
