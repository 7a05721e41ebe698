package bubble_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"

	"pgregory.net/rapid"
)

// This file tests a lease among peers through each entry point. It is in this package so that it also runs in full
// simulation and under the race detector.

const grantTTL = 4 * time.Second

var threePeers = sim.Service().Nodes(0, 0).Clients(3, 3).TTL(grantTTL)

type (
	askForLease  struct{ ID int64 }
	leaseGranted struct{ ID int64 }
)

// grantedByPeer lets c1 grant a lease to the other clients. They trust it for some time from their request.
func grantedByPeer(trust time.Duration) sim.Workload {
	return func(p *sim.Process) {
		box := sim.OpenMailbox[any](p, "lease")
		if p.Client() == "c1" {
			grantLeases(p, box)
			return
		}
		for p.Sleep(time.Second+time.Duration(p.Rand("backoff", int64(time.Second)))) == nil {
			workOnce(p, box, trust)
		}
	}
}

func grantLeases(p *sim.Process, box *sim.Mailbox[any]) {
	free := p.Clock().Now().Add(grantTTL) // it may have granted a lease before a crash
	for {
		from, request, err := box.Receive(p.Context())
		if err != nil {
			return
		}
		if now := p.Clock().Now(); !now.Before(free) {
			free = now.Add(grantTTL)
			box.Send(from, leaseGranted(request.(askForLease)))
		}
	}
}

func workOnce(p *sim.Process, box *sim.Mailbox[any], trust time.Duration) {
	id, deadline := p.Rand("id", 1e9), p.Clock().Now().Add(trust)
	ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
	defer cancel()
	box.Send("c1", askForLease{id})
	for {
		_, reply, err := box.Receive(ctx)
		if err != nil {
			return
		}
		if left := p.Clock().Until(deadline); reply == (leaseGranted{id}) && left > 0 {
			defer p.Critical("work")()
			p.Sleep(left)
			return
		}
	}
}

func TestMailUnderEachEntryPoint(t *testing.T) {
	check := func(t *testing.T, w sim.Workload) { simtest.Check(t, threePeers, w) }
	property := func(t *testing.T, w sim.Workload) {
		simtest.Property(t, func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(threePeers).Draw(rt, "scenario"), w) })
	}
	for name, c := range map[string]struct {
		search  func(*testing.T, sim.Workload)
		workers string
	}{"Check": {check, "1"}, "workers": {check, "2"}, "Property": {property, "1"}} {
		t.Run(name, func(t *testing.T) {
			correct, buggy := grantedByPeer(grantTTL*9/10), grantedByPeer(2*grantTTL)
			if child.Is() {
				switch file := os.Getenv("REPLAY"); {
				case file != "":
					simtest.Replay(t, file, buggy)
				case os.Getenv("FIXED") != "":
					c.search(t, correct)
				default:
					c.search(t, buggy)
				}
				return
			}
			machines.Thorough(t)
			dir := t.TempDir()
			output := func(env string) string {
				cmd := child.Command(t)
				cmd.Dir, cmd.Env = dir, append(cmd.Env, env, "DRIFTLOCK_WORKERS="+c.workers)
				cmd.Args = append(cmd.Args, "-rapid.nofailfile=false")
				out, _ := cmd.CombinedOutput() // the output says how the test has ended
				return string(out)
			}
			child.Match(t, output("FIXED="), "--- FAIL", "two-holders", "Cause: Clocks, servers and network were fine", `c1 to c\d at \S+ leaseGranted{ID: \d+}`)
			var saved []string
			filepath.WalkDir(dir, func(path string, _ os.DirEntry, _ error) error {
				if strings.HasSuffix(path, ".json") {
					saved = append(saved, path)
				}
				return nil
			})
			if len(saved) != 1 {
				t.Fatalf("the saved failures are %q, want one", saved)
			}
			child.Match(t, output("REPLAY="+saved[0]), "--- FAIL", "two-holders")
			child.Match(t, output("FIXED=1"), "--- PASS", "!--- FAIL", "passes now")
		})
	}
}

func TestMarginsOfALeaseByMail(t *testing.T) {
	machines.Thorough(t)
	const allowance = 100 * time.Millisecond
	g, err := tune.Experiment{
		Axes:     []tune.Dimension{tune.Drifts(0, 2*clock.Percent)},
		Workload: func(p *sim.Process, _ tune.Setting) { grantedByPeer(grantTTL - allowance)(p) },
		Options:  []sim.Option{simtest.InBubble(t)},
	}.Margins(t.Context(), threePeers)
	if err != nil {
		t.Fatal(err)
	}
	// With 2 % of drift, the grant lasts 4 s / 1.02, and the work lasts 3.9 s / 0.98.
	for i, want := range []time.Duration{allowance, -58 * time.Millisecond} {
		if got := g.Cells[i].WorstMargin; got == nil || (time.Duration(*got)-want).Abs() > 3*time.Millisecond {
			t.Errorf("cell %d: want a margin of %v in\n%v", i, want, g)
		}
	}
}
