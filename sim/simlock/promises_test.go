package simlock_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simlock"
)

// adapters returns those that TestChild knows besides the mistakes.
func adapters() map[string]simlock.Lock {
	noticing := func(m mistake, within time.Duration) simlock.Lock {
		lock := small(m)
		lock.NoticesWithin = within
		return lock
	}
	knowing := func(known map[simlock.Property]string) simlock.Lock {
		lock := small(givesUp)
		lock.Known = known
		return lock
	}
	opening := func(err error) simlock.Lock {
		return simlock.Lock{Open: func(*sim.Process, time.Duration) (simlock.Client, error) { return simlock.Client{}, err }}
	}
	return map[string]simlock.Lock{
		"redlock":          ourLock(1),
		"redlock-on-three": ourLock(3),
		"host":             onHost(),
		"election":         election(),
		"never-valid":      withLeases(func(l *simlock.Lease) { l.Deadline = func() time.Time { return time.Time{} } }),
		"no-deadline":      withLeases(func(l *simlock.Lease) { l.Lost = nil }),
		"within-6s":        noticing(lateNotice, 6*time.Second),
		"within-4s":        noticing(lateNotice, 4*time.Second),
		"never":            noticing(silentLoss, simlock.Never),
		"never-reused":     noticing(tokenReused, simlock.Never),
		"negative":         noticing(none, -1),
		"known":            knowing(map[simlock.Property]string{simlock.Waiting: "it stops after a TTL", simlock.Cancellation: "it sleeps"}),
		"misspelt":         knowing(map[simlock.Property]string{"wait": "it stops"}),
		"no-reason":        knowing(map[simlock.Property]string{simlock.Waiting: ""}),
		"no-open":          {},
		"renewed-session":  {Open: openRedlock, Session: true, SurvivesFailedRenewal: true},
		"no-minority":      {Open: openRedlock, Servers: 2, SurvivesMinority: true},
		"no-acquire":       opening(nil),
		"open-fails":       opening(errors.New("wrong password")),
	}
}

// withLeases returns a lock without renewals, whose leases a function edits.
func withLeases(edit func(*simlock.Lease)) simlock.Lock {
	return simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		inner, err := small(neverRenews).Open(p, ttl)
		return simlock.Client{Close: inner.Close, Acquire: func(ctx context.Context) (simlock.Lease, error) {
			lease, err := inner.Acquire(ctx)
			edit(&lease)
			return lease, err
		}}, err
	}}
}

// election calls the work on a goroutine of its own, and leads until its context ends.
func election() simlock.Lock {
	lock := small(none)
	lock.Open = func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		inner, err := small(none).Open(p, ttl)
		return simlock.Client{Close: inner.Close, Do: func(ctx context.Context, lead func(context.Context)) error {
			lease, err := inner.Acquire(ctx)
			if err != nil {
				return err
			}
			defer lease.Release(context.WithoutCancel(ctx))
			term, end := context.WithCancel(ctx)
			defer end()
			go lead(term)
			select {
			case <-ctx.Done():
			case <-lease.Lost:
			}
			return ctx.Err()
		}}, err
	}
	return lock
}

var fewChecks = []string{"-rapid.checks=20"}

func TestLateNotice(t *testing.T) {
	run{lock: "within-6s", properties: "margin|loss", flags: fewChecks}.expect(t, true,
		`margin not promised -5.1\d*s or less; the holder must stop at least 5.3s earlier; .* loss-noticed held within 6s`)
	run{lock: "within-4s", properties: "loss"}.expect(t, false, "loss-noticed failed two-holders")
}

func TestNoNotice(t *testing.T) {
	run{lock: "never", properties: "margin|loss|exclusion", flags: []string{"-test.short"}}.expect(t, true,
		"margin not promised loss-noticed not promised exclusion held for a TTL")
	run{lock: "never-reused", properties: "exclusion"}.expect(t, false, "exclusion failed two-holders")
}

func TestUntriedPropertyIsNotHeld(t *testing.T) {
	run{lock: "never-valid", properties: "contention|renewal|exclusion", flags: []string{"-test.short"}}.expect(t, false,
		"contention failed .*stays valid.* renewal failed .*stays valid.* exclusion failed .*stays valid")
	run{lock: string(wrongUnit), properties: simlock.StaleHolder}.expect(t, false, "stale-holder failed a stale holder cannot be tested")
}

func TestMarginNamesTheTestsAllowance(t *testing.T) {
	run{lock: "no-deadline", properties: simlock.Margin}.expect(t, true, `margin held \d+ms or less; the lease has no Deadline, .* stops 9.798s after`)
}

func TestKnownFailure(t *testing.T) {
	folder := t.TempDir()
	run{lock: "known", properties: "waiting|cancellation", folder: folder}.expect(t, true, "a known failure: .* gives up",
		"cancellation held the known failure has not occurred: it sleeps waiting known it stops after a TTL")
	if saved, _ := os.ReadDir(folder); len(saved) > 0 {
		t.Errorf("a known failure is saved in %v", saved)
	}
}

func TestFailureIsSavedAndHidesNoOther(t *testing.T) {
	const file = "testdata/driftlock/TestChild/stale-holder.json"
	r := run{lock: string(blindRenewal), properties: "stale|waiting", folder: t.TempDir()}
	r.expect(t, false, "DRIFTLOCK_SCENARIO="+file, "stale-holder failed .* waiting held")
	r.expect(t, false, "which an earlier run has saved", "stale-holder failed the lock is still refused")
	r.properties, r.flags = "stale", []string{"-rapid.failfile=" + file}
	r.expect(t, false, "failed in "+file)
	r.lock = string(none)
	r.expect(t, true, "passes now")
}

func TestMarginIsReplayedAfterItsFix(t *testing.T) {
	r := run{lock: string(noAllowance), properties: simlock.Margin, folder: t.TempDir()}
	r.expect(t, false, "margin failed .* for clocks within ±0.5 % .the default of Lock.Drift., which need a drift factor of 0.01 ")
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/margin.json")
	r.lock = string(none)
	r.expect(t, true, "passes now")
}

func TestWorkers(t *testing.T) {
	run{lock: "known", properties: "stale|waiting", flags: []string{"-driftlock.workers=2"}}.expect(t, true, "stale-holder held waiting known")
}

func TestBadAdapters(t *testing.T) {
	for lock, message := range map[string]string{
		"negative":        "must not be negative",
		"misspelt":        `"wait" is no property: use one of .*"waiting"`,
		"no-reason":       "needs a reason",
		"renewed-session": "a Session lock has no renewals",
		"no-minority":     "needs at least three Redis servers",
		"no-open":         "needs the function Open",
		"no-acquire":      "needs either Acquire or Do",
		"open-fails":      "Open still fails at the end of the run: wrong password",
	} {
		run{lock: lock, properties: simlock.FreeAfterRelease}.expect(t, false, message)
	}
}

func TestOtherForms(t *testing.T) {
	for _, lock := range []string{"redlock-on-three", "host", "election"} {
		t.Run(lock, func(t *testing.T) {
			run{lock: lock, properties: "free-after-release|failed|stale"}.expect(t, true,
				"free-after-release held failed-renewal held stale-holder held")
		})
	}
}

func TestOtherFormsInFull(t *testing.T) {
	testkit.Long(t)
	for _, lock := range []string{"redlock-on-three", "host", "election"} {
		t.Run(lock, func(t *testing.T) { run{lock: lock}.expect(t, true, "exclusion held") })
	}
}

// Clocks within 2 % need a factor of 0.0392.
func TestSweep(t *testing.T) {
	machines.Need(t)
	result := simlock.Sweep(t, func(factor float64) simlock.Lock {
		lock := smallWithFactor(none, factor)
		lock.Drift = 20_000 * clock.PPM
		return lock
	}, 0.03, 0.05)
	for _, want := range []string{"0.039", "drift 2%; ttl 10s; nodes 1; clients 2", "simlock.Test"} {
		if text := result.String(); !strings.Contains(text, want) {
			t.Errorf("want a sweep that says %q, got:\n%s", want, text)
		}
	}
}
