package simtest_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func init() {
	subjects["needs drift"] = func(t *testing.T) {
		space := small().Calm().Drift(5000 * clock.PPM)
		if os.Getenv("PREVENTED") != "" {
			space = space.Drift(10 * clock.PPM)
		}
		simtest.Check(t, space, func(p *sim.Process) {
			began := p.TrueTime()
			if p.Sleep(10*time.Second) == nil && p.TrueTime()-began < 9990*time.Millisecond {
				p.Fatalf("it woke early")
			}
		})
	}
	subjects["needs a fast clock"] = func(t *testing.T) {
		space := small().Calm().Drift(100 * clock.PPM).Skew(time.Minute)
		if os.Getenv("BOUNDED") == "" {
			space = space.With("rate")
		}
		simtest.Check(t, space, func(p *sim.Process) {
			began := p.TrueTime()
			if p.Sleep(30*time.Second) == nil && p.TrueTime()-began < 29900*time.Millisecond {
				p.Fatalf("it woke early")
			}
		})
	}
	subjects["other figures"] = replayOtherFigures
	subjects["never renews"] = func(t *testing.T) {
		if file := os.Getenv("REPLAY"); file != "" {
			simtest.Replay(t, file, neverRenews)
		} else {
			simtest.Check(t, small(), neverRenews)
		}
	}
}

// neverRenews loses an update if it gets its lock late. With PING=1, it has a connection before it asks for the lock.
func neverRenews(p *sim.Process) {
	ctx, client := p.Context(), simredis.Client(p, "A")
	if os.Getenv("PING") != "" {
		pipeline := client.Pipeline() // the lock uses the pool for pipelines
		pipeline.Ping(ctx)
		pipeline.Exec(ctx)
	}
	lock := redlock.NewLock(client, redlock.WithClock(p.Clock()))
	if _, err := lock.Acquire(ctx, "k", 5*time.Second); err != nil {
		return
	}
	p.Resource("balance").Read(ctx)
	p.Sleep(2 * time.Second)
	p.Resource("balance").Write(ctx)
}

// Without the PING, the saved pause strikes the handshake, where it does no harm.
func TestSavedFaultAtLockIsTriedAtItsCommands(t *testing.T) {
	machines.Need(t)
	d := quickDesk(t, "never renews")
	const replay = "DRIFTLOCK_SCENARIO=testdata/driftlock/TestSubject.json $TEST"
	// The saved fault must be an aimed one. With more random scenarios, one of those would find the bug first.
	d.shell("PING=1 $TEST -rapid.checks=1", "Cause: .* before the reply to its acquire", "status 1")
	d.shell("REPLAY=testdata/driftlock/TestSubject.json $TEST", "is not fixed", "status 1")
	d.shell(replay, "Cause: .* before the reply to its ", "status 1")

	// A file that expects to hold gets no run with a moved pause, so only the search near it can find the failure.
	d.shell(`sed 's/"expect": .*/"expect": {"ok": true},/' testdata/driftlock/TestSubject.json > holds.json`, "status 0")
	d.shell("DRIFTLOCK_SCENARIO=holds.json $TEST",
		"in a scenario near", "Cause: .* before the reply to its SET", "status 1")
}

// replayOtherFigures replays a failure whose file has another margin and gap than the run. CLIENTS says what the clients
// run. With ONE_BREAK=1, the file also lacks one of the violated invariants.
func replayOtherFigures(t *testing.T) {
	sc, err := sim.Load(os.Getenv("FILE"))
	if err != nil {
		t.Fatal(err)
	}
	*sc.Expect.Margin++
	sc.Expect.Gap = new(clock.Duration(-1))
	if os.Getenv("ONE_BREAK") != "" {
		sc.Expect.Breaks = sc.Expect.Breaks[:1]
	}
	if err := os.WriteFile("other.json", sc.AppendJSON(nil), 0o666); err != nil {
		t.Fatal(err)
	}
	switch os.Getenv("CLIENTS") {
	case "steps":
		simtest.Replay(t, "other.json", nil, simtest.InBubble(t))
	case "locker":
		simtest.Replay(t, "other.json", nil, sim.LockedBy(func(p *sim.Process) redlock.Locker { return p.Lock() }))
	case "workload":
		simtest.Replay(t, "other.json", func(p *sim.Process) {
			if p.Name() == "c2" {
				p.Sleep(9240 * time.Millisecond)
			}
			p.Lock().Acquire(p.Context(), "orders", 10*time.Second)
			p.Sleep(10 * time.Second)
		})
	}
}

func TestReplayComparesFiguresOnlyForSteps(t *testing.T) {
	d := newDesk(t, "other figures")
	file, err := filepath.Abs("../internal/generate/catalog/chrony-slew.json")
	if err != nil {
		t.Fatal(err)
	}
	replay := "FILE='" + file + "' $TEST"
	d.shell("CLIENTS=steps "+replay, "the margin should be", "the gap should be", "status 1")
	d.shell("CLIENTS=locker "+replay, "status 0")
	d.shell("CLIENTS=workload "+replay, "status 0")
	d.shell("CLIENTS=workload ONE_BREAK=1 "+replay, "trusted-too-long happened and was not expected", "status 1")
}

func TestSavedFailureSaysThatTheSpaceRulesItOut(t *testing.T) {
	const note = "The test's space no longer has this scenario"
	d := newDesk(t, "needs drift")
	d.shell("$TEST", "it woke early", "status 1")
	d.shell("$TEST", "which an earlier run has saved", "!"+note, "status 1")
	d.shell("PREVENTED=1 $TEST", "does not run, because .* clock_bound.drift_ppm from 5000 to 10", "no run has failed")
	d.shell(asOlderFile+"PREVENTED=1 $TEST", "which an earlier run has saved", note, "status 1") // its drift is not known
}

func TestSavedFailureWithFastClockSuggestsWallClock(t *testing.T) {
	d := newDesk(t, "needs a fast clock")
	d.shell("$TEST", "it woke early", "status 1")
	d.shell("$TEST", "which an earlier run has saved", "!delete the file", "status 1")
	d.shell("BOUNDED=1 $TEST", "which an earlier run has saved",
		`drifts more than the space.*p.WallClock\(\).*delete the file`, "status 1")
}
