package check_test

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/moment"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

type (
	heartbeat struct {
		Note  string
		Round int
	}
	heartbeatAck struct{ Round int }
)

// amongPeers returns a scenario of sim.Service without servers.
func amongPeers(clients int) scenario.Scenario {
	sc := service()
	sc.Clients, sc.Nodes = scenario.Plain(clients, 1).Clients, nil
	return sc
}

// gossips sends a heartbeat to each other peer every second, and acks theirs. The check of c1 fails at 20.5 s.
func gossips(p *sim.Process) {
	box := sim.OpenMailbox[any](p, "gossip")
	ticker, failure := p.Clock().NewTicker(time.Second), p.Clock().After(20500*time.Millisecond)
	defer ticker.Stop()
	for round := 0; ; {
		select {
		case <-p.Context().Done():
			return
		case <-failure:
			if p.Client() == "c1" {
				p.Fatalf("wrong")
			}
		case <-ticker.Chan():
			round++
			for _, to := range p.Peers() {
				if to != p.Client() {
					box.Send(to, heartbeat{Round: round})
				}
			}
		case e := <-box.Chan():
			if m, ok := e.Message.(heartbeat); ok {
				box.Send(e.From, heartbeatAck{m.Round})
			}
		}
	}
}

func inspected(t *testing.T, sc scenario.Scenario, w sim.Workload) *outcome.Outcome {
	return newJudge(t, w).Try(sc, judge.How{Inspect: true})
}

func shortTrace(o *outcome.Outcome) string {
	var trace strings.Builder
	story.Trace(&trace, o.History, o.Blamed, story.Filter{})
	return trace.String()
}

func pageOf(t *testing.T, o *outcome.Outcome) string {
	var text strings.Builder
	if err := page.HTML(&text, o.History, o.Blamed, report.Page(o, "peers", "", nil)); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestHealthyHeartbeatsAreFolded(t *testing.T) {
	t.Parallel()
	sc := amongPeers(2)
	sc.Network.Rules = []network.Rule{{From: "c2", To: "c1", Nth: 21, Drop: true}}
	o := inspected(t, sc, gossips)
	says(t, shortTrace(o), `Round: 1} .* \(\d+ repeated messages: c1 to c2: heartbeat; `, `c2 to c1: \w+{Round: 11}, lost in the network`,
		`c2 to c1: \w+{Round: 12}`, "!Round: [5-9]}", "!Round: 1[4-8]}", "!no reply")
	says(t, report.Of(o, "here", nil), "Calls: .*Round: 20}", "!no reply")
	says(t, pageOf(t, o), "lost in the network", "!no reply has reached")
}

// Five peers have more links than Calls has lines.
func TestCallsListALostMessage(t *testing.T) {
	t.Parallel()
	sc := amongPeers(5)
	sc.Network.Rules = []network.Rule{{From: "c4", To: "c5", Nth: 5, Drop: true}}
	says(t, report.Of(inspected(t, sc, gossips), "here", nil), `Calls: c4 to c5 at 3\S*s: \w+{Round: 3}, lost in the network`)
}

func TestFateOfAMessage(t *testing.T) {
	t.Parallel()
	sc := amongPeers(2)
	sc.Faults = []scenario.Fault{{Kind: "crash", On: "c2", At: 5 * second / 2, For: second}}
	sc.Network.Rules = []network.Rule{{From: "c1", Nth: 1, Twice: true}}
	says(t, shortTrace(inspected(t, sc, gossips)), `c1 to c2: heartbeat{Round: 1}, received again at 1\S*s`,
		`c1 to c2: heartbeat{Round: 3}, lost because the receiver was down`)
}

// failsAfterPause lets c2 send some messages while c1 is paused. The check of c1 fails when it has read all but the last.
func failsAfterPause(t *testing.T, messages int) string {
	sc := amongPeers(2)
	sc.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: second / 2, For: minute / 2}}
	return report.Of(inspected(t, sc, func(p *sim.Process) {
		box := sim.OpenMailbox[heartbeatAck](p, "acks")
		for round := 1; p.Client() == "c2" && round <= messages; round++ {
			p.Sleep(time.Second)
			box.Send("c1", heartbeatAck{round})
		}
		if p.Client() == "c1" {
			for range messages - 1 {
				box.Receive(p.Context())
			}
			p.Fatalf("wrong")
		}
	}), "here", nil)
}

func TestArrowMarksAllMessagesOfItsInstantOrNone(t *testing.T) {
	t.Parallel()
	const marked = `\S+ ← then the check failed`
	says(t, failsAfterPause(t, 4), `Round: 1} `+marked+` .*Round: 2} `+marked+` .*Round: 3} `+marked, "!Round: 4} "+marked)
	says(t, failsAfterPause(t, 20), `Round: 19}`, "!←")
}

// The term begins at 1s, but the report is about its last renewal.
func TestCallsOfALeaseThatOutlastsItsPromise(t *testing.T) {
	t.Parallel()
	sc := amongPeers(2)
	sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"c2"}, At: 11 * second / 2, For: minute / 2}}
	o := inspected(t, sc, func(p *sim.Process) {
		box := sim.OpenMailbox[any](p, "lease")
		for p.Client() == "c2" {
			p.Promises("leader", "c1", p.Clock().Now().Add(3*time.Second))
			_, m, err := box.Receive(p.Context())
			if err != nil {
				return
			}
			box.Send("c1", heartbeatAck{m.(heartbeat).Round})
		}
		for round := 1; round <= 20 && p.Sleep(time.Second) == nil; round++ {
			box.Send("c2", heartbeat{Round: round})
			if round == 1 {
				box.Receive(p.Context())
				defer p.Critical("leader")()
			}
		}
	})
	says(t, report.Of(o, "here", nil), "^trusted-too-long", `heartbeatAck{Round: 5} .*heartbeat{Round: 6}, lost`, "!←")
	says(t, pageOf(t, o), `"lane":1,"key":"leader","holder":0,"ends":"expired","promise":true`, `"message":{"to":1,`)
}

func TestMomentAmongPeers(t *testing.T) {
	t.Parallel()
	note := strings.Repeat("x", 80)
	o := inspected(t, amongPeers(2), first(func(p *sim.Process) {
		p.Promises("leader", "c2", p.Clock().Now().Add(time.Minute))
		sim.OpenMailbox[heartbeat](p, "n").Send("c2", heartbeat{note, 7})
		p.Sleep(time.Second)
	}))
	for i, e := range o.History.All {
		if e.Kind == history.Carried {
			says(t, momentText(t, o, moment.Position{Step: i + 1}), `Network: c1 to c2 heartbeat{Note: "x+", Round: 7} sent at step`, "!Keys:")
		}
	}
	says(t, momentText(t, o, moment.Position{Time: time.Millisecond}), `c1 promised "leader" to c2`, "no message is in flight", "!Keys:")
}

// Without latency, a message leaves and arrives in one instant, so only the step says whether it is in flight.
func TestMomentOfAMessageWithoutLatency(t *testing.T) {
	t.Parallel()
	sc := amongPeers(2)
	sc.Network = network.Config{}
	o := inspected(t, sc, func(p *sim.Process) {
		box := sim.OpenMailbox[heartbeatAck](p, "acks")
		if p.Client() == "c1" {
			p.Sleep(time.Second)
			box.Send("c2", heartbeatAck{7})
			return
		}
		box.Receive(p.Context())
		p.Logf("received")
	})
	sent := 1 + slices.IndexFunc(o.History.All, func(e history.Event) bool { return e.Kind == history.Carried })
	says(t, momentText(t, o, moment.Position{Step: sent}), `c1 to c2 heartbeatAck{Round: 7} sent at step`)
	says(t, momentText(t, o, moment.Position{Time: time.Second}), "no message is in flight")
}

func momentText(t *testing.T, o *outcome.Outcome, at moment.Position) string {
	m, err := moment.Of(o.History, at)
	if err != nil {
		t.Fatal(err)
	}
	return m.String()
}

func TestMessagesOverTCPAwaitNoReply(t *testing.T) {
	onMachines(t)
	o := inspected(t, amongPeers(2), func(p *sim.Process) {
		if p.Client() == "c2" {
			listener, _ := net.Listen("tcp", ":7000")
			conn, _ := listener.Accept()
			p.Sleep(3500 * time.Millisecond) // so that one read returns several messages
			io.Copy(io.Discard, conn)
			return
		}
		p.Sleep(time.Millisecond)
		conn, _ := net.Dial("tcp", "c2:7000")
		for round := 1; round <= 30; round++ {
			fmt.Fprintln(conn, "heartbeat", round)
			p.Sleep(time.Second)
		}
		p.Fatalf("wrong")
	})
	says(t, shortTrace(o)+report.Of(o, "here", nil), "repeated messages", "!no reply", "!never received", "!heartbeat 15")
}

type electionHabits struct {
	waitsAfterStart bool // it backs nobody for a TTL
	defersToLeader  bool // each ack restarts its timer, so a slow clock loses every election, and not only the first
}

// electsFastest lets the peer lead whose timer fires first, which favors a fast clock. A peer that acks a heartbeat
// backs nobody else for a TTL.
func electsFastest(allowance time.Duration, habits electionHabits) sim.Workload {
	return func(p *sim.Process) {
		box, clk := sim.OpenMailbox[any](p, "lease"), p.Clock()
		backed, promised := "", clk.Now()
		if habits.waitsAfterStart {
			promised = promised.Add(leaseTTL)
		}
		promise := func(to string) bool {
			if to != backed && clk.Now().Before(promised) {
				return false
			}
			backed, promised = to, clk.Now().Add(leaseTTL)
			return true
		}
		backoff := func() time.Duration { return 3*leaseTTL/2 + time.Duration(p.Rand("backoff", int64(leaseTTL/20))) }
		campaign, expiry := clk.NewTimer(backoff()), clk.NewTimer(time.Hour)
		round, asked, leave := 0, clk.Now(), func() {}
		defer func() { leave() }()
		for {
			select {
			case <-p.Context().Done():
				return
			case <-expiry.Chan():
				leave()
				leave = func() {}
			case <-campaign.Chan():
				campaign.Reset(backoff())
				round, asked = int(p.Rand("round", 1e9))+1, clk.Now()
				for _, to := range p.Peers() {
					if to != p.Client() && promise(p.Client()) {
						box.Send(to, heartbeat{Round: round})
					}
				}
			case e := <-box.Chan():
				if m, ok := e.Message.(heartbeat); ok && promise(e.From) {
					box.Send(e.From, heartbeatAck{m.Round})
					if habits.defersToLeader {
						campaign.Reset(backoff())
					}
				}
				if left := leaseTTL - allowance - clk.Since(asked); e.Message == (heartbeatAck{round}) && left > 0 {
					round, leave = 0, p.Critical("leader") // with its own vote, one ack is a majority of three
					expiry.Reset(left)
				}
			}
		}
	}
}

func threePeers() sim.Space { return sim.Service().Nodes(0, 0).Clients(3, 3).TTL(leaseTTL) }

func TestMarginAmongPeersWithMuchDrift(t *testing.T) {
	thorough(t)
	// With 10 % of drift, a promise lasts TTL / 1.1, so the allowance must be 2/11 of the TTL.
	drifting := threePeers().Drift(10 * clock.Percent)
	habits := electionHabits{waitsAfterStart: true, defersToLeader: true}
	check(t, drifting, 0, electsFastest(leaseTTL/10, habits)).fails(t, "two-holders")
	check(t, drifting, 0, electsFastest(leaseTTL/5, habits)).passes(t, `margin`)
}

// The margin is measured in other runs than the reported one, and there another voter may restart.
func TestAdviceNamesThePeerOfTheCause(t *testing.T) {
	thorough(t)
	s := newSearch(t, threePeers(), electsFastest(leaseTTL/10, electionHabits{}))
	for _, voter := range []string{"c2", "c3"} {
		rival := map[string]int{"c2": 2, "c3": 1}[voter]
		sc := amongPeers(3)
		sc.Lock.TTL = clock.Duration(leaseTTL)
		sc.Clients[1].Start, sc.Clients[2].Start = 10*second, 10*second
		sc.Clients[rival].Start = 5 * second
		sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{sc.Clients[rival].Name}, For: minute}}
		sc.Faults = []scenario.Fault{{Kind: "crash", On: voter, At: 17 * second, For: second}}
		o := s.Judge().Try(sc, judge.How{Inspect: true})
		says(t, report.Of(o, "here", advise.OfSearch(s).Explain(o)), "Cause: .*"+voter+" crashed", "Try: .* when "+voter+" restarts")
	}
}
