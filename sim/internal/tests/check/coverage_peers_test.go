package check_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestSpaceThatNeverPartsPeersGetsWarning(t *testing.T) {
	reported, unreported := fourSeconds(byPeers, time.Second), fourSeconds(byPeers, time.Second)
	unreported.isUnreported = true
	const service, with = `Start from the space sim.Service\(\) instead, with Nodes\(0, 0\)`, `Add With\("partition"\) to the space`
	for name, c := range map[string]struct {
		space sim.Space
		cure  string
	}{
		"Tame":    {sim.Tame(), service},
		"Drift":   {sim.Drift(clock.Percent), service},
		"Without": {sim.Service().Nodes(0, 0).Without("partition"), with},
		"Calm":    {sim.Service().Nodes(0, 0).Calm(), with},
	} {
		t.Run(name, func(t *testing.T) {
			thorough(t)
			sp := c.space.Clients(3, 3).TTL(reported.length).Without("suspend").Without("pause")
			for _, l := range []votedLease{reported, unreported} {
				check(t, sp, 3, l.work).isRejected(t, c.cure+`.* \[no-partition\]`, `AllowWarnings\("no-partition"\)`)
			}
			check(t, sp, 3, reported.work, simtest.AllowWarnings("no-partition")).passes(t)
		})
	}
}

// The warning advises this edit. TestPromisesFindMissingAllowance follows its other advice.
func TestPartitionsFindWhatWarningForetells(t *testing.T) {
	thorough(t)
	l := fourSeconds(byPeers, 0)
	sp := l.space(3).Calm().Drift(clock.Percent)
	check(t, sp, 3, l.work).isRejected(t, "no-partition")
	check(t, sp.With("partition"), 3, l.work).fails(t, "trusted-too-long")
}

func TestWhatNeedsNoPartitionOfPeers(t *testing.T) {
	thorough(t)
	inFake, amongPeers := fourSeconds(byFake, time.Second), fourSeconds(byPeers, time.Second)
	sp := sim.Drift(clock.Percent).Clients(3, 3).TTL(inFake.length)
	check(t, sp, 3, inFake.work).passes(t)

	partsPeers := func(sc *sim.Scenario) {
		sc.Network.Cuts = append(sc.Network.Cuts, network.Cut{From: []string{"c1"}, To: []string{"c2", "c3"}, At: 3 * second, For: 8 * second})
	}
	check(t, sp.Edit(partsPeers), 3, amongPeers.work).passes(t)
}

func TestFixedScenarioNeedsNoPartition(t *testing.T) {
	sc := scenario.Plain(3, 1)
	sc.Until = 10 * second
	testkit.SetFlag(t, "rapid.checks", "2")
	simtest.Property(t, func(rt *rapid.T) {
		simtest.Run(t, rt, sc, fourSeconds(byPeers, time.Second).work)
	})
}

// The warning would fail this test.
func TestSavedFailureNeedsNoPartition(t *testing.T) {
	l := fourSeconds(byPeers, time.Second)
	sp := sim.Drift(clock.Percent).Clients(3, 3).TTL(l.length).ForWorkload()
	file, sc := filepath.Join(t.TempDir(), "saved.json"), sim.Generate(sp, 1)
	if err := os.WriteFile(file, sc.AppendJSON(nil), 0o666); err != nil {
		t.Fatal(err)
	}
	simtest.Replay(t, file, l.work)

	testkit.SetFlag(t, "rapid.failfile", file)
	var hasRun atomic.Bool
	simtest.Check(t, sp, func(p *sim.Process) {
		hasRun.Store(true)
		l.work(p)
	})
	if !hasRun.Load() {
		t.Error("Check has not run the file")
	}
}

// worksWhenTold lets c1 work for a second whenever c2 tells it to, so no request comes before that work.
func worksWhenTold(p *sim.Process) {
	box := sim.OpenMailbox[string](p, "turns")
	for p.Client() == "c2" && p.Sleep(10*time.Second) == nil {
		box.Send("c1", "go")
	}
	for p.Client() == "c1" {
		if _, _, err := box.Receive(p.Context()); err != nil {
			return
		}
		stays(time.Second)(p)
	}
}

func TestUnmeasuredMarginLeadsToPromises(t *testing.T) {
	thorough(t)
	sp := sim.Service().Nodes(0, 0).Clients(2, 2).TTL(4 * time.Second)
	check(t, sp, 3, worksWhenTold).isRejected(t,
		`If peers grant the lease, report each grant with p.Promises.*AllowWarnings\("no-margin:work"\)`,
		"!asks no other machine", "!no-control", "!Redis")
	check(t, sp, 3, worksWhenTold, simtest.AllowWarnings("no-margin:work")).
		passes(t, `Margin: not measured for "work": .* report each grant with p.Promises`)

	margins, err := newSearch(t, sp, worksWhenTold).Margins(func() bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	says(t, margins[0].Reason, "report each grant with p.Promises")
}
