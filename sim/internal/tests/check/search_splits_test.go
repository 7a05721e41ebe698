package check_test

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A ballot asks for the lease, or grants it.
type ballot struct {
	Round   time.Duration
	IsGrant bool
}

func (b ballot) String() string {
	if b.IsGrant {
		return fmt.Sprint("grant ", b.Round)
	}
	return fmt.Sprint("request ", b.Round)
}

// A ballotLink connects a peer to the others.
type ballotLink func(*sim.Process) (send func(to string, b ballot), inbox <-chan sim.Envelope[ballot])

func overMailbox(p *sim.Process) (func(string, ballot), <-chan sim.Envelope[ballot]) {
	box := sim.OpenMailbox[ballot](p, "ballots")
	return box.Send, box.Chan()
}

// overTCP sends each ballot on a connection of its own. It needs full simulation.
func overTCP(p *sim.Process) (func(string, ballot), <-chan sim.Envelope[ballot]) {
	inbox := make(chan sim.Envelope[ballot], 1024)
	listener, err := net.Listen("tcp", ":7000")
	if err != nil {
		p.Fatalf("%v", err)
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				if e := new(sim.Envelope[ballot]); json.NewDecoder(conn).Decode(e) == nil {
					inbox <- *e
				}
			}()
		}
	}()
	return func(to string, b ballot) {
		go func() {
			if conn, err := net.DialTimeout("tcp", to+":7000", time.Second); err == nil {
				defer conn.Close()
				json.NewEncoder(conn).Encode(sim.Envelope[ballot]{From: p.Client(), Message: b})
			}
		}()
	}, inbox
}

const splitLease = 4 * time.Second

func fivePeers() sim.Space {
	return sim.Service().Nodes(0, 0).Clients(5, 5).TTL(splitLease).ShutdownGrace(splitLease).Recovery(3 * splitLease)
}

// electsByMajority doesn't call p.Promises. With the bug, a leader renews its lease with any one grant, as would be right
// among three peers. It still stops in time if it is cut off from all the others.
func electsByMajority(link ballotLink, isBuggy bool) sim.Workload {
	return func(p *sim.Process) {
		send, inbox := link(p)
		clk := p.Clock()
		backs, backsUntil := "", clk.Now().Add(splitLease)
		promise := func(to string) bool {
			if to != backs && clk.Now().Before(backsUntil) {
				return false
			}
			backs, backsUntil = to, clk.Now().Add(splitLease)
			return true
		}
		var round time.Duration
		var deadline time.Time // of the lease that this round asks for
		var votes int
		var leave func() // nil unless it leads
		resign := func() {
			if leave != nil {
				leave()
				leave = nil
			}
		}
		defer resign()
		heartbeat, expiry := clk.NewTicker(time.Second), clk.NewTimer(time.Hour)
		defer heartbeat.Stop()
		patience := time.Duration(slices.Index(p.Peers(), p.Client())) * 2 * time.Second
		for {
			select {
			case <-p.Context().Done():
				return
			case <-expiry.Chan():
				resign()
			case <-heartbeat.Chan():
				if leave == nil && clk.Since(backsUntil) < patience || !promise(p.Client()) {
					continue
				}
				round, deadline, votes = p.TrueTime(), clk.Now().Add(splitLease*9/10), 1
				for _, peer := range p.Peers() {
					if peer != p.Client() {
						send(peer, ballot{Round: round})
					}
				}
			case e := <-inbox:
				if !e.Message.IsGrant && promise(e.From) {
					send(e.From, ballot{e.Message.Round, true})
				}
				if e.Message != (ballot{round, true}) || !clk.Now().Before(deadline) {
					continue
				}
				if votes++; 2*votes > len(p.Peers()) || isBuggy && leave != nil {
					expiry.Reset(clk.Until(deadline))
					if leave == nil {
						leave = p.Critical("leader")
					}
				}
			}
		}
	}
}

// shapeOf returns the sizes of the two sides of a cut, such as "2|3".
func shapeOf(cut network.Cut) string {
	return fmt.Sprintf("%d|%d", min(len(cut.From), len(cut.To)), max(len(cut.From), len(cut.To)))
}

func aimedSplitsFindSplitBrain(t *testing.T, link ballotLink) {
	failure := searchtest.Aim(newSearch(t, fivePeers(), electsByMajority(link, true)))
	if failure == nil || !violates(failure, scenario.TwoHolders) {
		t.Fatal("no run has had two leaders")
	}
	if cuts := failure.Scenario.Network.Cuts; len(cuts) != 1 || shapeOf(cuts[0]) != "2|3" {
		t.Errorf("the failure has the partitions %v", cuts)
	}

	// Each of the four followers is the leader's ally once, and loses its link to the leader once.
	s := newSearch(t, fivePeers(), electsByMajority(link, false))
	if failure := searchtest.AimWhile(s, func() bool { return s.Coverage.Peers.Splits < 8 }); failure != nil {
		t.Fatalf("the correct election has failed: %s", diagnose(t, s, failure).text)
	}
	says(t, summary(s), " 8 peer splits")
}

func TestAimedSplitsFindSplitBrain(t *testing.T) {
	thorough(t)
	aimedSplitsFindSplitBrain(t, overMailbox)
}

func TestAimedSplitsFindSplitBrainOverTCP(t *testing.T) {
	onMachines(t)
	aimedSplitsFindSplitBrain(t, overTCP)
}

// A property makes no aimed search, so it depends on the reruns of its cases.
func TestRerunOfAPropertyFindsSplitBrain(t *testing.T) {
	thorough(t)
	sp := fivePeers()
	for _, isBuggy := range []bool{true, false} {
		j := newJudge(t, electsByMajority(overMailbox, isBuggy))
		hasFailed := false
		for seed := uint64(1); seed <= 20 && !hasFailed; seed++ {
			passed := j.Try(space.Generate(space.Space(sp.Calm()), seed), judge.How{})
			if passed.Failed() {
				t.Fatalf("a run without faults has failed: %v", passed.Verdict.Err())
			}
			hasFailed = search.ChallengePromises(j, space.Space(sp), passed) != nil
		}
		if hasFailed != isBuggy {
			t.Errorf("with the bug: %v; a rerun has failed: %v", isBuggy, hasFailed)
		}
	}
}

func TestRandomPartitionsHaveEachShape(t *testing.T) {
	t.Parallel()
	counts := map[string]int{}
	for seed := range uint64(300) {
		for _, cut := range space.Generate(space.Space(fivePeers()), seed).Network.Cuts {
			counts[shapeOf(cut)]++
		}
	}
	for _, shape := range strings.Fields("1|4 2|3 1|1") {
		if counts[shape] < 5 {
			t.Errorf("few partitions are %s: %v", shape, counts)
		}
	}
}
