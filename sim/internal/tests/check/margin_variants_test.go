package check_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/search/aim"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// numberedJobs does "job-1" and further jobs, all from the same lines.
func numberedJobs(count int, do func(p *sim.Process, n int, name string)) sim.Workload {
	return func(p *sim.Process) {
		for n := 1; n <= count; n++ {
			p.Go(func(p *sim.Process) { do(p, n, fmt.Sprint("job-", n)) })
			p.Sleep(100 * time.Millisecond)
		}
	}
}

// measured returns a search that has only measured margins.
func measured(t *testing.T, w sim.Workload) *search.Search {
	s := search.New(newJudge(t, w), space.Space(sim.Service()), search.Config{})
	if o := s.Measure(func() bool { return true }); o != nil {
		t.Fatal(report.Of(o, "here", nil))
	}
	return s
}

// The refuter of "job-1" may find the gap too, and must not blame that name.
func TestFifthNameIsMeasured(t *testing.T) {
	thorough(t)
	jobs := numberedJobs(5, func(p *sim.Process, n int, name string) {
		allowance := map[bool]time.Duration{false: time.Second, true: 250 * time.Millisecond}[n == 5]
		holdFor(p, name, leaseTTL, leaseTTL-allowance)
	})
	s := search.New(newJudge(t, jobs, simtest.MinMargin(time.Second/2)), space.Space(sim.Service()), search.Config{})
	if o := searchtest.AimWhile(s, s.OwesMargin); o != nil {
		t.Fatal(report.Of(o, "here", nil))
	}
	for _, e := range s.Coverage.Plan.Where(func(e *searchplan.Entry) bool { return e.Margin != nil }) {
		if isThin := e.Margin.Is < second/2; isThin != (e.Margin.Work == "job-5") {
			t.Errorf("the margin of %q is %v", e.Margin.Work, e.Margin.Is)
		}
	}
	s.Coverage.MinMargin = new(second / 2)
	says(t, fmt.Sprint(s.Coverage.MarginError()), `the drift margin is .*15\dms or less for "job-5"`)
}

func TestVariantsBeyondTheCapAreCounted(t *testing.T) {
	thorough(t)
	const count = aim.MaxVariants + 5
	s := measured(t, numberedJobs(count, func(p *sim.Process, n int, name string) {
		ttl := map[bool]time.Duration{false: leaseTTL, true: leaseTTL / 2}[n == count]
		holdFor(p, name, ttl, ttl-time.Second)
	}))
	s.Coverage.MinMargin = new(second / 2)
	c := &s.Coverage
	withMargin := c.Plan.Where(func(e *searchplan.Entry) bool { return e.Margin != nil && e.Renewal == "" })
	hasLast := slices.ContainsFunc(withMargin, func(e *searchplan.Entry) bool { return e.Name == fmt.Sprint("job-", count) })
	if counted := c.Plan.CountedVariants(); counted != 3 || len(withMargin) != count-3 || !hasLast {
		t.Errorf("%d are measured and %d counted; the one with another TTL is measured: %v", len(withMargin), counted, hasLast)
	}
	if err := c.MarginError(); err != nil || len(c.Warnings()) > 0 {
		t.Errorf("the error %v, and the warnings %v", err, c.Warnings())
	}
}

func TestEachMeasuredVariantCanFailATest(t *testing.T) {
	thorough(t)
	for _, odd := range []int{2, 6} {
		s := measured(t, numberedJobs(6, func(p *sim.Process, n int, name string) {
			holding(p, name, time.Second, func(left func() time.Duration) {
				if n == odd { // it never looks at the clock again
					left = func() time.Duration { return time.Second }
				}
				_ = p.Resource(name).Read(p.Context()) // the run may be over
				if p.Sleep(time.Second) == nil && left() > 0 {
					_ = p.Resource(name).Write(p.Context())
				}
			})
		}))
		s.Coverage.MinMargin = new(second / 2)
		got := s.Coverage.Warnings()
		if !slices.ContainsFunc(got, coverage.Warning.Fails) {
			t.Errorf("job-%d writes too late, and the warnings are\n%v", odd, got)
		}
	}
}

func TestVariantThatShowsNothingStaysInLedger(t *testing.T) {
	t.Parallel()
	s := measured(t, numberedJobs(2, func(p *sim.Process, n int, name string) {
		holding(p, name, time.Second, func(left func() time.Duration) {
			defer p.Critical(name)()
			if n == 1 {
				p.Sleep(left())
			}
		})
	}))
	if c := &s.Coverage; c.Plan.CountedVariants() != 1 || len(c.Plan.Unmeasured()) > 0 {
		t.Errorf("%d are counted, and %d unmeasured", c.Plan.CountedVariants(), len(c.Plan.Unmeasured()))
	}
}

// One line takes all jobs, with settings from a table.
func TestNumberedWorkWithOtherSettings(t *testing.T) {
	thorough(t)
	jobs := func(odd int, oddTTL, oddAllowance time.Duration) sim.Workload {
		return func(p *sim.Process) {
			for n := range 5 {
				name, ttl, allowance := fmt.Sprint("job-", n), leaseTTL, 200*time.Millisecond
				if n == odd {
					ttl, allowance = oddTTL, oddAllowance
				}
				p.Go(func(p *sim.Process) { holdFor(p, name, ttl, ttl-allowance) })
				p.Sleep(10 * time.Millisecond)
			}
		}
	}
	sp := sim.Service().TTL(3 * leaseTTL)
	check(t, sp, 0, jobs(1, leaseTTL, 90*time.Millisecond)).fails(t, `drift margin is -(9|10)ms or less for "job-1"`)
	check(t, sp, 0, jobs(4, 3*leaseTTL, 200*time.Millisecond)).fails(t, `drift margin is -(99|100)ms or less for "job-4"`)
}

func holdFor(p *sim.Process, name string, ttl, trusted time.Duration) {
	stop := p.Clock().Now().Add(trusted)
	if simredis.Client(p, "A").SetNX(p.Context(), name, p.Name(), ttl).Val() && p.Clock().Until(stop) > 0 {
		defer p.Critical(name)()
		p.Sleep(p.Clock().Until(stop))
	}
}
