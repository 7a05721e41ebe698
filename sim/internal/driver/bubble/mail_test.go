package bubble_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// runPeers runs a workload on a scenario that must not fail.
func runPeers(t *testing.T, sc scenario.Scenario, w sim.Workload, options ...sim.Option) *history.History {
	t.Helper()
	h, err := runner.Run(sc, append(options, simtest.InBubble(t), sim.Do(w))...)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// arrivals lets c1 send 0, 1, 2 and 3 to c2, one each second, over a link that takes 100 ms. It returns what c2 gets when.
func arrivals(t *testing.T, edit func(*scenario.Scenario)) string {
	sc := scenario.Plain(2, 1)
	sc.Until, sc.Network.Request.Delay.Min = 10*second, second/10
	edit(&sc)
	var got []string
	runPeers(t, sc, func(p *sim.Process) {
		box := sim.OpenMailbox[int](p, "n")
		for n := 0; n < 4 && p.Client() == "c1"; n++ {
			box.Send("c2", n)
			p.Sleep(time.Second)
		}
		for p.Client() == "c2" {
			_, n, err := box.Receive(p.Context())
			if err != nil {
				return
			}
			got = append(got, fmt.Sprint(n, "@", p.TrueTime().Round(time.Millisecond)))
		}
	})
	return strings.Join(got, " ")
}

func TestArrivalOfMail(t *testing.T) {
	type edit = func(*scenario.Scenario)
	faults := func(list ...scenario.Fault) edit { return func(sc *scenario.Scenario) { sc.Faults = list } }
	rule := func(r network.Rule) edit { return func(sc *scenario.Scenario) { sc.Network.Rules = []network.Rule{r} } }
	cut := func(from, to string) edit {
		c := network.Cut{From: []string{from}, To: []string{to}, At: second / 2, For: 2 * second, OneWay: true}
		return func(sc *scenario.Scenario) { sc.Network.Cuts = []network.Cut{c} }
	}
	aimed := func(kind scenario.AimedKind, lasts clock.Duration) edit {
		a := scenario.Aimed{Kind: kind, On: "c1", Call: scenario.CallSend, Key: "c2:n/message", Nth: 2, For: lasts}
		return func(sc *scenario.Scenario) { sc.Aimed = []scenario.Aimed{a} }
	}
	pause := scenario.Fault{Kind: "pause", On: "c2", At: second / 2, For: 2 * second}
	crash := func(at, lasts clock.Duration) scenario.Fault {
		return scenario.Fault{Kind: "crash", On: "c2", At: at, For: lasts}
	}
	const all = "0@100ms 1@1.1s 2@2.1s 3@3.1s"
	for name, c := range map[string]struct {
		edit edit
		want string
	}{
		"no fault":             {faults(), all},
		"paused":               {faults(pause), "0@100ms 1@2.5s 2@2.5s 3@3.1s"},
		"down":                 {faults(crash(second/2, 2*second)), "0@100ms 3@3.1s"},
		"restarted in flight":  {faults(crash(second+second/50, second/50)), all},
		"crashed while paused": {faults(pause, crash(22*second/10, second/2)), "0@100ms 3@3.1s"},
		"not started":          {func(sc *scenario.Scenario) { sc.Clients[1].Start = 2 * second }, "2@2.1s 3@3.1s"},
		"overtaken":            {rule(network.Rule{From: "c1", To: "c2", Nth: 1, Late: 3 * second / 2}), "1@1.1s 0@1.6s 2@2.1s 3@3.1s"},
		"duplicated":           {rule(network.Rule{Nth: 2, Twice: true}), "0@100ms 1@1.1s 1@1.2s 2@2.1s 3@3.1s"},
		"cut":                  {cut("c1", "c2"), "0@100ms 3@3.1s"},
		"cut the other way":    {cut("c2", "c1"), all},
		"aimed loss":           {aimed(scenario.LostRequest, 0), "0@100ms 2@2.1s 3@3.1s"},
		"aimed delay":          {aimed(scenario.LateRequest, second/2), "0@100ms 1@1.6s 2@2.1s 3@3.1s"},
		"crash after sending":  {aimed(scenario.CrashAfter, 0), "0@100ms 1@1.1s"},
	} {
		if got := arrivals(t, c.edit); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	// When the sender sleeps again depends on the driver, so only the struck message is compared.
	if got := arrivals(t, aimed(scenario.PauseBefore, second/2)); !strings.HasPrefix(got, "0@100ms 1@1.6s 2@") {
		t.Errorf("pause before sending: got %s", got)
	}
}

func TestEachReceiverGetsItsOwnCopy(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Network.Rules = []network.Rule{{Twice: true}}
	var got []int
	runPeers(t, sc, func(p *sim.Process) {
		box := sim.OpenMailbox[[]int](p, "n")
		if p.Client() == "c1" {
			list := []int{1}
			box.Send("c2", list)
			list[0] = 2
			return
		}
		for range 2 {
			_, list, _ := box.Receive(p.Context())
			got = append(got, list...)
			clear(list)
		}
	})
	if !slices.Equal(got, []int{1, 1}) {
		t.Errorf("got %v, want the original twice", got)
	}
}

func TestFullMailboxLosesMessages(t *testing.T) {
	var queued, first int
	h := runPeers(t, scenario.Plain(1, 1), func(p *sim.Process) {
		box := sim.OpenMailbox[int](p, "n")
		for n := range 1030 {
			box.Send("c1", n+1)
		}
		p.Sleep(time.Second)
		queued = len(box.Chan())
		first = (<-box.Chan()).Message
	})
	if queued != 1024 || first != 1 {
		t.Errorf("the queue has %d messages, and begins with %d; want the first 1024", queued, first)
	}
	child.Match(t, wholeTrace(h), "c1 to c1: 1025, lost because the mailbox was full", "!1024, lost")
}

func TestGoroutinesSendUnderAMutex(t *testing.T) {
	workload := func(p *sim.Process) {
		box := sim.OpenMailbox[int](p, "n")
		var mu sync.Mutex
		var senders sync.WaitGroup
		for _, to := range p.Peers() {
			senders.Go(func() {
				mu.Lock()
				defer mu.Unlock()
				box.Send(to, 1)
			})
		}
		senders.Wait()
		p.Sleep(time.Second)
		if n := len(box.Chan()); n != 3 {
			t.Errorf("%s has got %d messages, want 3", p.Client(), n)
		}
	}
	want := runPeers(t, scenario.Plain(3, 1), workload).Hash()
	for range 10 {
		if got := runPeers(t, scenario.Plain(3, 1), workload).Hash(); got != want {
			t.Fatalf("the hash is %v, and was %v", got, want)
		}
	}
}

func TestReceiveEndsWithItsContext(t *testing.T) {
	runPeers(t, scenario.Plain(1, 1), func(p *sim.Process) {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
		defer cancel()
		_, _, err := sim.OpenMailbox[int](p, "n").Receive(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || p.TrueTime() != time.Second {
			t.Errorf("got %v at %v, want a timeout at 1s", err, p.TrueTime())
		}
	})
}

func TestMailBetweenClientsAndAHost(t *testing.T) {
	machines.Need(t)
	doubler := simtest.Host("doubler", func(p *sim.Process) {
		box := sim.OpenMailbox[int](p, "n")
		for {
			from, n, err := box.Receive(p.Context())
			if err != nil {
				return
			}
			box.Send(from, 2*n)
		}
	})
	simtest.Check(t, sim.Service().Nodes(0, 0).Clients(2, 2).TTL(time.Second), func(p *sim.Process) {
		p.Assert("hosts are no peers", slices.Equal(p.Peers(), []string{"c1", "c2"}), "%v", p.Peers())
		box := sim.OpenMailbox[int](p, "n")
		for p.Sleep(5*time.Second) == nil {
			for len(box.Chan()) > 0 {
				e := <-box.Chan()
				p.Assert("the host doubles", e == sim.Envelope[int]{From: "doubler", Message: 42}, "%v", e)
			}
			box.Send("doubler", 21)
		}
	}, doubler)
}

func TestMisusedMailbox(t *testing.T) {
	for name, c := range map[string]struct {
		call func(*sim.Process)
		want string
	}{
		"receiver": {
			func(p *sim.Process) { sim.OpenMailbox[int](p, "n").Send("c9", 1) },
			`the scenario has no client "c9": send to one of \["c1" "c2"\]`,
		},
		"channel": {
			func(p *sim.Process) {
				sim.OpenMailbox[any](p, "n").Send("c2", struct{ Reply chan int }{make(chan int)})
			},
			`sim.Mailbox "n": can't copy the message: its field Reply has a chan int`,
		},
		"types": {
			func(p *sim.Process) { sim.OpenMailbox[int](p, "n"); sim.OpenMailbox[string](p, "n") },
			`"n" is for messages of type int, and not string`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			child.Fails(t, func() { simtest.Run(t, nil, scenario.Plain(2, 1), c.call) }, c.want, "!Cause:")
		})
	}
}

func TestMailboxNeedsSimtest(t *testing.T) {
	defer func() { child.Match(t, fmt.Sprint(recover()), "sim.Mailbox needs package simtest") }()
	runner.Run(scenario.Plain(2, 1), sim.Do(func(p *sim.Process) { sim.OpenMailbox[int](p, "n").Send("c2", 1) }))
}
