package leases

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/job"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/search/checkjob"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// This file tests that a correct program passes, and that making it worse never improves its verdict.

var worsenedCases = flag.Int("gated", defaultWorsenedCases(), "how many programs to make worse")

func defaultWorsenedCases() int {
	if testkit.IsLong() {
		return 60
	}
	return len(flaws) / 2
}

// A flaw makes a program worse.
type flaw string

const (
	laterDeadline flaw = "its deadline comes after the end of its lease"
	noDeadline    flaw = "it has no deadline"
	noLock        flaw = "it takes no lease"
	unguardedJob  flaw = "it has one more job, without a lease"
	instantJob    flaw = "it has one more job, which takes no time"
	plainDelete   flaw = "it releases its lease whoever has it"
)

var flaws = []flaw{laterDeadline, noDeadline, noLock, unguardedJob, instantJob, plainDelete}

// A flawed program is a correct one with some flaws.
type flawed struct {
	Place string
	Lease lease
	Flaws []flaw
}

// grantsAll is a keeper that keeps no one out.
type grantsAll struct{ keeper }

func (k grantsAll) take(ctx context.Context, _, _ string, _ time.Duration, _ bool) bool {
	return k.chat(ctx, "begins")
}

// deletesAny is a keeper of keys that does not compare their value.
type deletesAny struct {
	keeper
	p *sim.Process
}

func (k deletesAny) release(ctx context.Context, name, _ string) {
	simredis.Client(k.p, "A").Del(ctx, name)
}

func (f flawed) workload(p *sim.Process) {
	k, l := placeNamed(f.Place).dial(p, program{}), f.Lease
	has := func(x flaw) bool { return slices.Contains(f.Flaws, x) }
	if has(laterDeadline) {
		l.Allowance = -50 * time.Millisecond
	}
	if has(noDeadline) {
		l.Allowance = -time.Hour
	}
	if has(plainDelete) {
		k = deletesAny{k, p}
	}
	if has(noLock) {
		k = grantsAll{k}
	}
	if has(instantJob) {
		p.Critical("mail")()
	}
	l.run(p, k)
	if has(unguardedJob) {
		defer p.Critical("purge")()
		sleep(p.Context(), time.Millisecond)
	}
}

// needsMinMargin reports whether the work is brief and only its deadline is flawed, which is no failure by default.
func (f flawed) needsMinMargin() bool {
	isBrief := f.Lease.Work == shortBounded || f.Lease.Work == shortChecked
	isOther := func(x flaw) bool { return x != laterDeadline && x != noDeadline }
	return isBrief && len(f.Flaws) > 0 && !slices.ContainsFunc(f.Flaws, isOther)
}

// verdict returns that of a search, with its reason.
func (f flawed) verdict(t *testing.T) (checkjob.Status, string) {
	options := append(placeNamed(f.Place).optionsFor(t), simtest.InBubble(t))
	if f.Place == "host" {
		options = append(options, simtest.AllowWarnings("no-control"))
	}
	if f.needsMinMargin() {
		options = append(options, simtest.MinMargin(0))
	}
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(f.workload)), Options: options})
	defer j.Close()
	s := search.New(j, space.Space(placeNamed(f.Place).space.Durable().Without("step").Hosts(world.RulesOf(options...).Hosts...)), search.Config{})
	o := searchtest.Aim(s)
	for seed := uint64(0); o == nil && seed < coverage.EnoughRuns; seed++ {
		o = s.Seed(seed)
	}
	if o != nil {
		return checkjob.Failed, report.Headline(o, "here")
	}
	if err := s.Control(); err != nil {
		t.Fatal(err)
	}
	record := &checkjob.Record{Shard: job.Whole, Finished: true, Result: checkjob.Result{Coverage: &s.Coverage}}
	v := checkjob.Decide(record)
	return v.Status, strings.Join(v.Reports, "\n") + v.Summary
}

func TestWorseProgramNeverGetsABetterVerdict(t *testing.T) {
	machines.Need(t)
	for seed := range *worsenedCases {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			own := []flaw{flaws[2*seed%len(flaws)], flaws[(2*seed+1)%len(flaws)]}
			f := rapid.Custom(func(t *rapid.T) flawed { return drawCorrect(t, own) }).Example(seed)
			if status, why := f.verdict(t); status != checkjob.Passed {
				t.Fatalf("the correct program %+v fails:\n%s", f, why)
			}
			for _, f.Flaws = range [][]flaw{own[:1], own[1:], {own[0], flaws[seed%5]}} {
				if status, why := f.verdict(t); status != checkjob.Failed {
					t.Errorf("%+v passes:\n%s", f, why)
				}
			}
		})
	}
}

// drawCorrect draws a program that can get some flaws.
func drawCorrect(t *rapid.T, later []flaw) flawed {
	f := flawed{Place: rapid.SampledFrom([]string{"key", "sorted set", "host"}).Draw(t, "place"), Lease: lease{
		Name: "export", TTL: rapid.SampledFrom([]time.Duration{10, 5, 30}).Draw(t, "ttl") * time.Second,
		Work:   rapid.SampledFrom([]style{shortBounded, shortChecked, writes, untilDeadline}).Draw(t, "work"),
		Before: rapid.Bool().Draw(t, "before"), Timeout: 2 * time.Second,
	}}
	f.Lease.Allowance = f.Lease.TTL/100 + milliseconds(t, "spare", 10, 600)
	if slices.Contains(later, plainDelete) {
		f.Place = "key"
	}
	return f
}
