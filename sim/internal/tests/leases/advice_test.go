package leases

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// This file follows the advice of a failure to the letter. The whole test must then pass.

// An advised program has a lease that lacks some allowance, or else our lock with a drift factor that is too small.
type advised struct {
	Place  string
	Lease  lease
	Factor float64 // 0: it holds Lease
	Drift  clock.Drift
}

func drawAdvised(t *rapid.T, isOurs bool) advised {
	s := drawSubject(t, stopsLate)
	a := advised{Place: s.Place, Lease: s.Lease, Drift: clock.Drift(rapid.IntRange(3000, 20_000).Draw(t, "ppm")) * clock.PPM}
	covered := 2 * float64(a.Drift/clock.PPM) / 1e6 * float64(rapid.IntRange(30, 70).Draw(t, "percent that is allowed for")) / 100
	a.Lease.Allowance = time.Duration(covered * float64(a.Lease.TTL))
	if isOurs {
		a.Place, a.Factor = "key", covered
	}
	return a
}

func (a advised) workload(p *sim.Process) {
	if a.Factor == 0 {
		a.Lease.run(p, placeNamed(a.Place).dial(p, program{}))
		return
	}
	lock := p.Lock(redlock.WithClockDriftFactor(a.Factor))
	_ = redlock.Do(p.Context(), lock, "export", a.Lease.TTL, func(ctx context.Context, _ redlock.Token) error { // it may be lost
		if ctx.Err() == nil {
			defer p.Critical("export")()
			sleep(ctx, a.Lease.TTL*3/2)
		}
		return nil
	})
}

// report returns that of the program's test on one line, or "" if it passes without a negative margin.
func (a advised) report(t *testing.T) string {
	options := placeNamed(a.Place).optionsFor(t)
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(a.workload)), Options: append(options, simtest.InBubble(t))})
	defer j.Close()
	s := search.New(j, space.Space(sim.Service().Durable().Without("step").Drift(a.Drift).Hosts(world.RulesOf(options...).Hosts...)), search.Config{})
	o := searchtest.Aim(s)
	for seed := uint64(0); o == nil && seed < coverage.EnoughRuns; seed++ {
		o = s.Seed(seed)
	}
	if o == nil {
		return s.Coverage.Warnings().String()
	}
	d := advise.OfSearch(s).Confirm(o).Diagnose(func(d advise.Diagnoser, o *outcome.Outcome) (sim.Scenario, *findcause.Explanation) {
		return d.Shrink(t.Context(), o)
	})
	return strings.Join(strings.Fields(report.Of(d.Outcome, "here", d.Why)), " ")
}

// cures returns the program as each piece of advice in a report would have it.
func (a advised) cures(report string) (all []advised) {
	for _, match := range regexp.MustCompile(`work at least (\S+) earlier|DriftFactor\((.*?)\)|Drift\((\d+)\*`).FindAllStringSubmatch(report, -1) {
		cured := a
		earlier, _ := time.ParseDuration(match[1])
		factor, _ := strconv.ParseFloat(match[2], 64)
		ppm, _ := strconv.Atoi(match[3])
		cured.Lease.Allowance += earlier
		cured.Factor, cured.Drift = cmp.Or(factor, a.Factor), cmp.Or(clock.Drift(ppm)*clock.PPM, a.Drift)
		all = append(all, cured)
	}
	return all
}

func TestAdviceWorksWhenItIsFollowed(t *testing.T) {
	machines.Need(t)
	for seed := range max(2, *cases/5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			a := rapid.Custom(func(t *rapid.T) advised { return drawAdvised(t, seed%2 == 1) }).Example(seed)
			report := a.report(t)
			cures := a.cures(report)
			if len(cures) != 2 || strings.Contains(report, "the lock has a bug") {
				t.Errorf("want a bound for the drift, and an allowance or a factor, for %+v:\n%s", a, report)
			}
			for _, cured := range cures {
				if again := cured.report(t); again != "" {
					t.Errorf("after\n%s\n%+v still gets\n%s", report, cured, again)
				}
			}
		})
	}
}
