package check_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"

	"github.com/jonboulle/clockwork"
)

// The server's clock takes 20 ms from the lease, and the holder's would take as much again.
func TestUntriedDrift(t *testing.T) {
	testkit.Thorough(t)
	machines.Exclude(t)
	t.Parallel()
	const ttl, tight, enough, safe = 10 * time.Second, 30 * time.Millisecond, 50 * time.Millisecond, 300 * time.Millisecond
	drifting := sim.Service().Drift(2000 * clock.PPM)
	skewed := drifting.Skew(time.Minute)
	worksFor := func(d time.Duration) func(context.Context, *sim.Process) {
		return func(ctx context.Context, p *sim.Process) {
			defer p.Critical("export")()
			clock.Sleep(ctx, p.Clock(), d)
		}
	}
	polls := func(ctx context.Context, p *sim.Process) {
		defer p.Critical("export")()
		for ctx.Err() == nil {
			clock.Sleep(ctx, p.Clock(), time.Second)
		}
	}
	works := map[string]func(context.Context, *sim.Process){
		"short": worksFor(2 * time.Second), "long": worksFor(10500 * time.Millisecond), "in steps": polls,
	}
	for name, work := range works {
		for _, c := range []struct {
			onClock   bool
			allowance time.Duration
			space     sim.Space
		}{
			{false, tight, drifting}, {false, tight, skewed}, {false, safe, drifting}, {true, enough, drifting}, {true, enough, skewed},
		} {
			s := newSearch(t, c.space, func(p *sim.Process) {
				timer := clockwork.NewRealClock()
				if c.onClock {
					timer = p.Clock()
				}
				ctx, cancel := clock.WithTimeout(p.Context(), timer, ttl-c.allowance)
				defer cancel()
				if timelyClient(p).SetNX(ctx, "lock", p.Name(), ttl).Val() && ctx.Err() == nil {
					work(ctx, p)
				}
			})
			if _, err := s.Margins(func() bool { return true }); err != nil {
				t.Fatal(err)
			}
			text := strings.Join(strings.Fields(summary(s)), " ")
			namesImport := strings.Contains(text, "did not follow its clock") && strings.Contains(text, "simtest/full")
			warns := strings.Contains(text, "[untried-drift:export]")
			if namesImport == c.onClock || warns != (c.allowance == tight) || warns && !strings.Contains(text, "about -9ms") {
				t.Errorf("%s work, on the clock: %v, allowance %v:\n%s", name, c.onClock, c.allowance, summary(s))
			}
		}
	}
}

// Slow replies keep this holder at work after its deadline. The overshoot says nothing about which clock keeps the
// deadline.
func TestUntriedDriftOfSlowRequests(t *testing.T) {
	testkit.Thorough(t)
	machines.Exclude(t)
	t.Parallel()
	for onClock, want := range map[bool]string{true: "!(?i)package time", false: "did not follow its clock"} {
		w := pager{ttl: 12 * time.Second, pages: 12, onRealClock: !onClock}
		s := newSearch(t, sim.Service().Drift(2000*clock.PPM), w.run)
		if _, err := s.Margins(func() bool { return true }); err != nil {
			t.Fatal(err)
		}
		says(t, summary(s), `Margin: 9\d\dms or less`, want)
	}
}
