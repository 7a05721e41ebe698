package check_test

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/scenario"
)

// A rewriter is a transport that changes each request.
type rewriter struct {
	redlock.Transport
	change func(*redlock.Request)
}

func (r rewriter) Broadcast(ctx context.Context, req redlock.Request, timeout time.Duration) iter.Seq[redlock.Reply] {
	r.change(&req)
	return r.Transport.Broadcast(ctx, req, timeout)
}

// rewriting returns a workload whose witnessed lock has a rewriter.
func rewriting(change func(*sim.Process, *redlock.Request), job holderJob) sim.Option {
	return sim.Do(func(p *sim.Process) {
		transport := rewriter{p.Transport(), func(r *redlock.Request) { change(p, r) }}
		n := uint64(p.Client()[1])<<56 + uint64(p.TrueTime())<<12 // other owner values for each program, and the same in each run
		random := func() uint64 { n++; return n * 0x9e3779b97f4a7c15 }
		lock, err := redlock.Over(transport, redlock.WithClock(p.Clock()), redlock.WithRand(random))
		if err != nil {
			panic(err)
		}
		takeAndDo(p, p.Witness(lock), job)
	})
}

func addPrefix(_ *sim.Process, r *redlock.Request) { r.Key = "app:" + r.Key }

func TestCorrectRewriterPasses(t *testing.T) {
	testkit.Thorough(t)
	triesAgain := func(p *sim.Process, l redlock.Locker, token redlock.Token) {
		l.TryAcquire(p.Context(), "k", leaseTTL)
		outlives(p, l, token)
	}
	jobs := map[string]holderJob{
		"expires": outlives, "extends": extendsAfter(3 * time.Second), "releases": releasesAfter(time.Second),
		"exits": func(*sim.Process, redlock.Locker, redlock.Token) {}, "tries again": triesAgain,
	}
	withEachDriver(t, func(t *testing.T, driver ...sim.Option) {
		for name, job := range jobs {
			leases := 0
			for seed, sc := range tameScenarios() {
				v := verdictOf(t, sc, append(driver, rewriting(addPrefix, job))...)
				leases += len(v.Leases)
				if !v.OK() {
					t.Errorf("%s, seed %d: %v", name, seed, v.Err())
				}
			}
			if leases == 0 {
				t.Errorf("%s: no lock was granted", name)
			}
		}
	})
}

func TestRewriterThatShortensTheTTLFails(t *testing.T) {
	halves := func(p *sim.Process, r *redlock.Request) {
		addPrefix(p, r)
		r.TTL /= 2
	}
	v := verdictOf(t, twoInTurn(), rewriting(halves, outlives))
	if !slices.Contains(v.Broken(), scenario.TwoHolders) || strings.Contains(v.Worst().Text, "different keys") {
		t.Fatalf("want two holders of one key, got %v", v.Violations)
	}
	if expiry := time.Duration(v.Leases[0].ExclusionEnds).Round(time.Second); expiry != leaseTTL/2 {
		t.Errorf("the keys of the first lease expire at %v", expiry)
	}
}

func TestClientsThatDisagreeOnTheKey(t *testing.T) {
	work := rewriting(func(p *sim.Process, r *redlock.Request) { r.Key = p.Client() + ":" + r.Key }, outlives)
	v := verdictOf(t, twoInTurn(), work)
	if !slices.Equal(v.Broken(), []sim.Invariant{scenario.TwoHolders}) || !strings.Contains(v.Worst().Text, `"c1:k" and "c2:k"`) {
		t.Fatalf("want two holders and both keys, got %v", v.Violations)
	}
	why := findcause.Why(twoInTurn(), v, work)
	if strings.Contains(why.Cause(), "the lock has a bug") || len(why.Prevention) > 0 {
		t.Errorf("the cause is %q, and the preventions are %q", why.Cause(), why.Prevention)
	}
}
