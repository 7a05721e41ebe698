package sweep

import (
	"reflect"
	"testing"
	"time"

	"driftlock/internal/job"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

const testTTL = 5 * time.Second

// sweepOf runs ten seeds of one cell without drift, and returns their tally.
func sweepOf(t *testing.T, shard job.Shard, work world.Workload) *Tally {
	t.Helper()
	axes := []Axis{{Name: TTL, Values: []int64{int64(testTTL)}}, {Name: Drift, Values: []int64{0}}}
	s := &Sweep{Plan: Plan{Axes: axes, Seed: 1, Runs: 10}, Workload: func(p *world.Process, _ Setting) { work(p) }}
	var result Result
	if err := s.Run(t.Context(), shard, &result, func() error { return nil }); err != nil {
		t.Fatal(err)
	}
	return result.cell(0)
}

// worksFor writes some time after it has got the lock. It has no rival.
func worksFor(d time.Duration) world.Workload {
	return func(p *world.Process) {
		if p.Client() != "c1" {
			return
		}
		if _, err := p.Lock().Acquire(p.Context(), "k", testTTL); err == nil && p.Sleep(d) == nil {
			p.Resource("ledger").Write(p.Context())
		}
	}
}

func TestViolationReplaysFromItsFile(t *testing.T) {
	late := worksFor(testTTL + time.Second)
	first := sweepOf(t, job.Whole, late).First
	if first == nil {
		t.Fatal("work after the end of the lock is no violation")
	}
	sc, err := scenario.Parse("violation.json", first.Scenario.AppendJSON(nil))
	if err != nil {
		t.Fatal(err)
	}
	v, err := outcome.Test(sc, world.Do(late))
	if err != nil || v.OK() || v.Worst().Text != first.Text || len(v.Mismatch(sc.Expect)) > 0 {
		t.Errorf("the sweep says %q, and its scenario %v, %v", first.Text, v.Err(), err)
	}
}

func TestWorkInTimeHolds(t *testing.T) {
	if tally := sweepOf(t, job.Whole, worksFor(time.Second)); tally.Runs != 10 || tally.Grants != 10 || tally.Violations != 0 {
		t.Errorf("%d runs, %d grants, %d violations", tally.Runs, tally.Grants, tally.Violations)
	}
}

func TestShardsAddUp(t *testing.T) {
	work := worksFor(testTTL + time.Second)
	whole, sum := sweepOf(t, job.Whole, work), sweepOf(t, job.Shard{Index: 2, Of: 2}, work)
	if sum.add(sweepOf(t, job.Shard{Index: 1, Of: 2}, work)); !reflect.DeepEqual(sum, whole) {
		t.Errorf("the shards give\n%+v, and the whole\n%+v", sum, whole)
	}
}
