package check_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/simredis"
)

// A generatedLease is a lock on one Redis server, with the space that it is measured in.
type generatedLease struct {
	ttl, allowance time.Duration // the holder trusts a key for the difference
	renewals       int
	polls          bool // it asks until it gets the lock
	sleeps         bool // its work is a sleep until the deadline, and not a wait for a context

	isCalm bool
	ppm    int64         // 0: no call of Drift
	skew   time.Duration // 0: no call of Skew
	with   []string
}

func oneOf[T any](seed space.Seeded, label string, values ...T) T {
	return values[seed.Int(label, 0, int64(len(values)-1))]
}

func generateLease(seed space.Seeded) generatedLease {
	l := generatedLease{
		ttl:      oneOf[time.Duration](seed, "scale", 1, 3, 10, 60) * time.Duration(seed.Int("ttl", 1000, 1500)) * time.Millisecond,
		renewals: oneOf(seed, "renewals", 0, 0, 1, 3),
		polls:    oneOf(seed, "polls", false, true),
		sleeps:   oneOf(seed, "sleeps", false, true),
		isCalm:   oneOf(seed, "calm", false, false, true),
		ppm:      oneOf[int64](seed, "drift", 0, 0, 200, 5000, 10_000),
	}
	permille := func(n int64) time.Duration { return (l.ttl * time.Duration(n) / 1000).Round(time.Millisecond) }
	l.allowance = permille(seed.Int("allowance", 1, 100)) // the smallest leave a negative margin
	l.skew = permille(oneOf[int64](seed, "skew", 0, 0, 1, 3, 6, 10, 100))
	if l.isCalm { // the measurement needs these faults
		l.with = []string{"partition", "pause"}[:seed.Int("needed", 1, 2)]
	}
	if oneOf(seed, "with", false, true) {
		l.with = append(l.with, oneOf(seed, "class", "delay", "loss", "slow", "message", "partition", "reset", "offset", "step",
			"freeze", "rate", "pause", "suspend", "death", "shutdown", "restart", "crash", "loading", "readonly", "oom"))
	}
	return l
}

func (l generatedLease) space() sim.Space {
	sp := sim.Service()
	if l.isCalm {
		sp = sp.Calm()
	}
	if l.ppm > 0 {
		sp = sp.Drift(clock.Drift(l.ppm) * clock.PPM)
	}
	if l.skew > 0 {
		sp = sp.Skew(l.skew)
	}
	for _, class := range l.with {
		sp = sp.With(class)
	}
	return sp
}

// margin is the allowance, less what the holder's slow clock loses and the server's fast clock gains. Neither can move by
// more than the skew.
func (l generatedLease) margin() time.Duration {
	drift := float64(l.ppm) / 1e6
	if l.ppm == 0 && !l.isCalm {
		drift = 0.01 / 1.99 // the most that the default drift factor covers
	}
	lost := time.Duration(float64(l.ttl-l.allowance) * drift / (1 - drift))
	gained := time.Duration(float64(l.ttl) * drift / (1 + drift))
	if l.skew > 0 {
		lost, gained = min(lost, l.skew), min(gained, l.skew)
	}
	return l.allowance - lost - gained
}

// acquire returns the deadline of the grant, or the zero time.
func (l generatedLease) acquire(p *sim.Process) time.Time {
	validity := l.ttl - l.allowance
	if l.renewals > 0 {
		validity -= l.ttl / 10 // so that only a renewal shows the least margin
	}
	for {
		deadline := p.Clock().Now().Add(validity)
		if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), l.ttl).Val() {
			return deadline
		}
		if !l.polls || p.Sleep(l.ttl/7) != nil {
			return time.Time{}
		}
	}
}

const renewIfOwned = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end return redis.call("PEXPIRE", KEYS[1], ARGV[2])`

func renews(ctx context.Context, p *sim.Process, ttl time.Duration) bool {
	return simredis.Client(p, "A").Eval(ctx, renewIfOwned, []string{"lock"}, p.Name(), ttl.Milliseconds()).Val() == int64(1)
}

func (l generatedLease) work(p *sim.Process) {
	clk, deadline := p.Clock(), l.acquire(p)
	left := clk.Until(deadline)
	if left <= 0 {
		return
	}
	var hasLeft atomic.Bool // sync.Once has a mutex, for which basic simulation cannot wait
	end := p.Critical("work")
	leave := func() {
		if !hasLeft.Swap(true) {
			end()
		}
	}
	defer leave()
	if l.sleeps && l.renewals == 0 {
		p.Sleep(left)
		return
	}
	ctx, cancel := context.WithCancel(p.Context())
	defer cancel()
	context.AfterFunc(ctx, leave) // a renewal may hang
	alarm := clk.AfterFunc(left, cancel)
	for range l.renewals {
		if clock.Sleep(ctx, clk, l.ttl/3) != nil {
			return
		}
		began := clk.Now()
		if !renews(ctx, p, l.ttl) || !alarm.Stop() {
			break
		}
		deadline = began.Add(l.ttl - l.allowance)
		alarm = clk.AfterFunc(clk.Until(deadline), cancel)
	}
	if l.sleeps && ctx.Err() == nil && alarm.Stop() {
		p.Sleep(clk.Until(deadline))
		return
	}
	<-ctx.Done()
}

func TestMarginsOfGeneratedLeasesAndSpaces(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	leases := space.Seeded(80)
	if testing.Short() {
		leases = 10
	}
	for seed := range leases {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := generateLease(seed)
			s := newSearch(t, l.space(), l.work)
			margins, err := s.Margins(func() bool { return true })
			if err != nil || len(margins) != 1 {
				t.Fatalf("%+v: got the margins %v, and the error %v", l, margins, err)
			}
			lacksPauses := l.isCalm && !slices.Contains(l.with, "pause")
			unmeasured := s.Coverage.Plan.Unmeasured()
			isOtherReason := func(e *searchplan.Entry) bool { return e.Reason != searchplan.NoPause }
			if len(unmeasured) > 0 != lacksPauses || slices.ContainsFunc(unmeasured, isOtherReason) {
				t.Fatalf("%+v: got %v, but the margin must be missing just if the space has no pauses", l, margins[0])
			}
			if !lacksPauses && (time.Duration(*margins[0].Value)-l.margin()).Abs() > 5*time.Millisecond {
				t.Errorf("%+v: got %v, want %v", l, margins[0], l.margin())
			}
		})
	}
}

func TestSpaceThatRulesOutTheMeasurementDemandsNoMargin(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	work := generatedLease{ttl: leaseTTL, allowance: time.Second}.work
	unpaused := sim.Service().Without("pause")
	for _, sp := range []sim.Space{sim.Service().Calm().With("partition"), unpaused, unpaused.With("death"), unpaused.With("reset")} {
		check(t, sp, 0, work).passes(t, "the space rules out the pause", "!"+string(rules.NoMargin))
	}
}

func TestForcedPartitionHidesNoMissingDeadline(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	work := func(p *sim.Process) {
		if setsLock(p, clientWithTimeout(p, time.Second)) {
			stays(6 * time.Second)(p)
		}
	}
	durable := sim.Service().Durable()
	check(t, durable, 0, work).isRejected(t, string(rules.NoDeadline))
	check(t, durable.With("partition"), 0, work).isRejected(t, string(rules.NoDeadline))
}

func TestExactClocksLoseNothingToPackageTime(t *testing.T) {
	t.Parallel()
	work := generatedLease{ttl: leaseTTL, allowance: time.Second}.work
	sp := sim.Service().Calm().With("partition").With("pause")
	check(t, sp, 0, work).passes(t, `Margin: 1(\.001)?s or less with exact clocks`, "!a deadline that is kept with it has less")
}

// renewsInBackground trusts its grant for 9 s, and each renewal for some time.
func renewsInBackground(trusts, works time.Duration) sim.Workload {
	return func(p *sim.Process) {
		ctx, cancel := context.WithCancel(p.Context())
		defer cancel()
		clk := p.Clock()
		alarm := clk.AfterFunc(9*time.Second, cancel)
		if !setsLock(p, simredis.Client(p, "A")) || ctx.Err() != nil {
			return
		}
		go func() {
			for clock.Sleep(ctx, clk, leaseTTL/3) == nil {
				began := clk.Now()
				if renews(ctx, p, leaseTTL) && alarm.Stop() {
					alarm = clk.AfterFunc(clk.Until(began.Add(trusts)), cancel)
				}
			}
		}()
		defer p.Critical("work")()
		clock.Sleep(ctx, clk, works)
	}
}

// Work of just over one TTL sees renewals, but ends before their deadlines.
func TestUnmeasuredRenewalIsReported(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	const advice, tooLong, safe = "let the work last two TTLs", leaseTTL, 9500 * time.Millisecond
	checks := func(trusts, works time.Duration) result {
		return check(t, sim.Service(), 0, renewsInBackground(trusts, works))
	}
	checks(tooLong, time.Second).passes(t, "No renewal was seen: .*"+advice)
	checks(tooLong, 11*time.Second).passes(t, "No renewal was measured, .*"+advice)
	checks(tooLong, 2*leaseTTL).fails(t, "^two-holders")
	checks(safe, 2*leaseTTL).passes(t, `Margin: 40\dms`, "![Nn]o.* renewal")
}
