package check_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"

	"github.com/jonboulle/clockwork"
)

// This file has the experiments of package tune whose workload uses go-redis.

func runExperiment(t *testing.T, e tune.Experiment, axes ...tune.Dimension) *grid.Grid {
	t.Helper()
	e.Axes = axes
	g, err := e.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func wantStatuses(t *testing.T, g *grid.Grid, want ...grid.Status) {
	t.Helper()
	for i, c := range g.Cells {
		if c.Status != want[i] {
			t.Fatalf("cell %d: %s, want %s\n%v", i, c.Status, want[i], g)
		}
	}
}

func TestSweepSaysThatAKeyWasNotSeen(t *testing.T) {
	for name, isUnseen := range map[string]bool{"lock": false, "job": true} {
		e := tune.Experiment{Runs: 2, Options: []sim.Option{simtest.InBubble(t)}}
		e.Workload = func(p *sim.Process, s tune.Setting) {
			deadline := p.Clock().Now().Add(s.TTL() * 97 / 100)
			if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), s.TTL()).Val() {
				p.Holds(name, deadline)
				p.Sleep(s.TTL())
			}
		}
		g := runExperiment(t, e, tune.Drifts(10_000*clock.PPM), tune.Servers(1))
		wantStatuses(t, g, grid.Held)
		answer := g.Answer()
		if strings.Contains(answer[len(answer)-1].Text, "Only two-holders was checked") != isUnseen {
			t.Errorf("p.Holds(%q): %v", name, answer)
		}
	}
}

func TestOwnLockInBubble(t *testing.T) {
	lease := tune.Vary("lease", time.Second, 2100*time.Millisecond, 5*time.Second)
	result, err := tune.Experiment{
		Axes:    []tune.Dimension{lease, tune.Servers(1)},
		Runs:    10,
		Options: []sim.Option{simtest.InBubble(t), simtest.LockKeys("lock")},
		Workload: func(p *sim.Process, s tune.Setting) {
			ctx, rdb := p.Context(), simredis.Client(p, "A")
			for !rdb.SetNX(ctx, "lock", p.Name(), lease.In(s)).Val() {
				if p.Sleep(300*time.Millisecond) != nil {
					return
				}
			}
			leave := p.Critical("job")
			time.Sleep(2 * time.Second)
			leave()
			rdb.Del(ctx, "lock")
		},
	}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	wantStatuses(t, result, grid.Violated, grid.Held, grid.ShowsNothing)
	if result.Cells[1].Formula != nil {
		t.Error("the formula is applied to a lock that has no drift factor")
	}
}

// With "replay test", a lease that is timed by package time drifts too.
func TestPackageTimeDriftsOnMachines(t *testing.T) {
	machines.Need(t)
	e := tune.Experiment{Runs: 4, Options: []sim.Option{simtest.InBubble(t)}}
	e.Workload = func(p *sim.Process, s tune.Setting) {
		deadline := time.Now().Add(s.TTL() * 985 / 1000) // covers the server's drift, but not the client's too
		if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), s.TTL()).Val() {
			p.Holds("lock", deadline)
			time.Sleep(s.TTL())
		}
	}
	g := runExperiment(t, e, tune.Drifts(0, 10_000*clock.PPM), tune.Servers(1))
	wantStatuses(t, g, grid.Held, grid.Violated)
	if command := g.Cell(1).Violation.Command; !strings.Contains(command, " replay test ") {
		t.Error(command)
	}
}

// The simulator sees the keys of such a lock, and not its calls.
func TestLeaseShorterThanTheWork(t *testing.T) {
	e := tune.Experiment{
		Axes: []tune.Dimension{tune.Servers(1), tune.TTLs(100 * time.Millisecond), tune.Clients(1)},
		Runs: 3, Options: []sim.Option{simtest.InBubble(t), simtest.LockKeys("k")},
		Workload: func(p *sim.Process, s tune.Setting) {
			if simredis.Client(p, "A").SetNX(p.Context(), "k", p.Name(), s.TTL()).Val() {
				p.Sleep(2 * s.TTL())
				p.Resource("r").Write(p.Context())
			}
		},
	}
	g, err := e.Run(t.Context())
	if err != nil || g.Cell().Violation == nil {
		t.Fatalf("without a rival: %v\n%v", err, g)
	}
	if !regexp.MustCompile(`(?m)grants +lost\n.* 3$`).MatchString(g.String()) {
		t.Errorf("the number of failed acquires is not known:\n%v", g)
	}
	_, address, _ := strings.Cut(strings.Fields(g.Cell().Violation.Command)[0], "=")
	t.Setenv("DRIFTLOCK_RUN", strings.Trim(address, "'"))
	file := filepath.Join(t.TempDir(), "run.html")
	flag.Set("driftlock.html", file)
	defer flag.Set("driftlock.html", "")
	_, err = e.Run(t.Context())
	if text, _ := os.ReadFile(file); err == nil || !strings.Contains(string(text), "still worked") {
		t.Errorf("the replay returned %v, and its page has %d bytes", err, len(text))
	}
}

func TestSweepSaysIfSkewReachesNoCode(t *testing.T) {
	testkit.Thorough(t)
	machines.Exclude(t)
	for name, c := range map[string]struct {
		clockOf  func(*sim.Process) clockwork.Clock
		wantNote bool
	}{"Clock": {(*sim.Process).Clock, true}, "WallClock": {(*sim.Process).WallClock, false}} {
		sp := sim.Service().Nodes(1, 1).Clients(2, 2).Durable().Drift(0).TTL(5 * time.Second).Length(20 * time.Second)
		g, err := tune.Experiment{
			Axes: []tune.Dimension{tune.Skews(time.Second)},
			Workload: func(p *sim.Process, _ tune.Setting) {
				ctx, cancel := clock.WithTimeout(p.Context(), c.clockOf(p), 4*time.Second)
				defer cancel()
				if simredis.Client(p, "A").SetNX(ctx, "lock", p.Name(), 5*time.Second).Val() && ctx.Err() == nil {
					defer p.Critical("work")()
					<-ctx.Done()
				}
			},
			Options: []sim.Option{simtest.InBubble(t)},
		}.Margins(t.Context(), sp)
		if err != nil {
			t.Fatal(err)
		}
		if hasNote := strings.Contains(strings.Join(g.Notes, " "), "the code read no wall clock"); hasNote != c.wantNote {
			t.Errorf("with %s, the notes are %q", name, g.Notes)
		}
	}
}

// A holder that stands still trusts its lease for too long, and a server that catches up ends it early. A lease that
// allows for only one of the two must fail, although the simulator knows no formula for it.
func TestBlackoutIsNoExcuseForALeaseOfYourOwn(t *testing.T) {
	const ms = time.Millisecond
	allowance := tune.Vary("allowance", 900*ms, 1600*ms)
	g, err := tune.Experiment{
		Axes:    []tune.Dimension{allowance, tune.TTLs(8 * time.Second), tune.Blackouts(750 * ms), tune.Servers(1)},
		Runs:    8,
		Options: []sim.Option{simtest.InBubble(t), simtest.LockKeys("job")},
		Workload: func(p *sim.Process, s tune.Setting) {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), s.TTL()-allowance.In(s))
			defer cancel()
			if simredis.Client(p, "A").SetNX(ctx, "job", "owner", s.TTL()).Val() && ctx.Err() == nil {
				defer p.Critical("job")()
				<-ctx.Done()
			}
		},
	}.Run(t.Context())
	if err != nil || g.Cell(0).Status != grid.Violated || g.Cell(1).Status != grid.Held {
		t.Errorf("only the smaller allowance should fail; error: %v\n%v", err, g)
	}
}
