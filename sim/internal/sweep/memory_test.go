package sweep

import (
	"context"
	"reflect"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/job"
	"driftlock/sim/internal/run/world"
)

func TestLargeRunsGetFewerJobsAndTheSameResult(t *testing.T) {
	defer func(usual int) { sharedEvents = usual }(sharedEvents)
	sharedEvents = 4000
	var large, mostLarge atomic.Int64 // runs in progress that are past the share of two jobs
	work := func(p *world.Process, _ Setting) {
		for i := range sharedEvents {
			if p.Logf("step"); p.Sleep(time.Microsecond) != nil {
				return
			}
			if i == sharedEvents/2 {
				mostLarge.Store(max(mostLarge.Load(), large.Add(1)))
				defer large.Add(-1)
				runtime.Gosched()
			}
		}
	}
	var results [2]Result
	for i, jobs := range []int{1, 8} {
		s := &Sweep{Plan: Plan{Axes: []Axis{{Name: Clients, Values: []int64{1}}}, Seed: 1, Runs: 16}, Jobs: jobs, Workload: work}
		if err := s.Run(t.Context(), job.Whole, &results[i], func() error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	if results[1].Done != 16 || !reflect.DeepEqual(results[0], results[1]) {
		t.Errorf("one job gives %+v, and eight give %+v", results[0], results[1])
	}
	if n := mostLarge.Load(); n != 1 {
		t.Errorf("%d large runs were in progress at once", n)
	}
}

func TestCancelStopsARunThatHasBegun(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	endless := func(p *world.Process, _ Setting) {
		for cancel(); p.Sleep(time.Nanosecond) == nil; {
		}
	}
	var result Result
	s := &Sweep{Plan: Plan{Seed: 1, Runs: 1}, Workload: endless}
	if err := s.Run(ctx, job.Whole, &result, func() error { return nil }); err != nil || result.Done != 0 {
		t.Errorf("%d runs are done, with the error %v", result.Done, err)
	}
}
