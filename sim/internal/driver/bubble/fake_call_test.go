package bubble_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

const oneSecond = clock.Duration(time.Second)

// withFake returns a scenario with one client, whose messages take a millisecond.
func withFake() scenario.Scenario {
	sc := scenario.Plain(1, 1)
	delay := network.Delay{Min: clock.Duration(time.Millisecond)}
	sc.Network.Request.Delay, sc.Network.Reply.Delay = delay, delay
	return sc
}

func aimedAtFake(kind scenario.AimedKind, lasts clock.Duration) []scenario.Aimed {
	return []scenario.Aimed{{Kind: kind, On: "c1", Call: fault.AtFake, Key: "Op", For: lasts}}
}

// onFake runs a function on the server A.
func onFake(p *sim.Process, f func()) error {
	_, err := sim.Call(p.Context(), p, "A", "Op", func(time.Time) (struct{}, error) {
		f()
		return struct{}{}, nil
	})
	return err
}

func wholeTrace(h *history.History) (text string) {
	for line := range story.Select(h, invariants.Check(h), story.Filter{}) {
		text += line.Text + "\n"
	}
	return text
}

// TestFaultsOfACall makes one call at 1 s, with a timeout of 2 s.
func TestFaultsOfACall(t *testing.T) {
	const timedOut = "0, context deadline exceeded at 3s"
	for name, c := range map[string]struct {
		aimed     []scenario.Aimed
		faults    []scenario.Fault
		edit      func(*scenario.Scenario)
		ran, gets string // the first by the server's clock
	}{
		"none":         {ran: "1.001s", gets: "7, <nil> at 1.002s"},
		"late request": {aimed: aimedAtFake(scenario.LateRequest, 5*oneSecond), ran: "6.001s", gets: timedOut},
		"lost request": {aimed: aimedAtFake(scenario.LostRequest, 0), gets: timedOut},
		"lost reply":   {aimed: aimedAtFake(scenario.LostReply, 0), ran: "1.001s", gets: timedOut},
		"late reply":   {aimed: aimedAtFake(scenario.LateReply, oneSecond), ran: "1.001s", gets: "7, <nil> at 2.002s"},
		"paused reader": {
			aimed: aimedAtFake(fault.PauseAfterReply, 5*oneSecond), ran: "1.001s", gets: "7, <nil> at 6.002s",
		},
		"crashed caller": {
			aimed:  aimedAtFake(scenario.LateRequest, 5*oneSecond),
			faults: []scenario.Fault{{Kind: fault.Crash, On: "c1", At: 2 * oneSecond}}, ran: "6.001s",
		},
		"paused server": {faults: []scenario.Fault{{Kind: fault.Pause, On: "A", For: 4 * oneSecond}}, ran: "4s", gets: timedOut},
		"crashed server": {
			faults: []scenario.Fault{{Kind: fault.Crash, On: "A", For: 4 * oneSecond, Refuse: true}},
			gets:   "0, dial tcp A: connect: connection refused at 1.002s",
		},
		"unavailable server": {
			faults: []scenario.Fault{{Kind: fault.Loading, On: "A", For: 4 * oneSecond}},
			gets:   "0, read tcp A: read: connection reset by peer at 1.002s",
		},
		"fast server": {
			edit: func(sc *scenario.Scenario) { sc.Nodes[0].Clock.Rate = clock.Ratio(2, 1) },
			ran:  "2.002s", gets: "7, <nil> at 1.002s",
		},
		"duplicate": {
			edit: func(sc *scenario.Scenario) { sc.Network.Rules = []network.Rule{{Twice: true}} },
			ran:  "1.001s", gets: "7, <nil> at 1.002s",
		},
	} {
		t.Run(name, func(t *testing.T) {
			sc := withFake()
			sc.Aimed, sc.Faults = c.aimed, c.faults
			if c.edit != nil {
				c.edit(&sc)
			}
			var ran, gets string
			mustRun(t, sc, func(p *sim.Process) {
				start := p.Clock().Now()
				p.Sleep(time.Second)
				ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 2*time.Second)
				defer cancel()
				n, err := sim.Call(ctx, p, "A", "Op", func(now time.Time) (int, error) {
					ran += now.Sub(start).String()
					return 7, nil
				})
				if !errors.Is(err, sim.ErrEnded) {
					gets = fmt.Sprintf("%d, %v at %v", n, err, p.TrueTime())
				}
			})
			if ran != c.ran || gets != c.gets {
				t.Errorf("it ran at %q, and the caller got %q; want %q and %q", ran, gets, c.ran, c.gets)
			}
		})
	}
}

// Code may send a request again after a failed dial, so that error must never hide an effect.
func TestCallFailsAsARealClientDoes(t *testing.T) {
	machines.Thorough(t)
	var refusals, resets int
	for seed := range uint64(150) {
		var wasServed, wasRefused [100]bool
		mustRun(t, sim.Generate(sim.Service().Clients(1, 1).Without("restart").With("crash").With("reset"), seed), func(p *sim.Process) {
			for i := 0; i < len(wasServed) && p.Sleep(time.Second/2) == nil; i++ {
				_, err := sim.Call(p.Context(), p, "A", "Op", func(time.Time) (bool, error) {
					wasServed[i] = true
					return true, nil
				})
				op, isOfNetwork := err.(*net.OpError)
				switch {
				case err == nil, errors.Is(err, context.Canceled):
				case isOfNetwork && op.Op == "dial" && errors.Is(err, syscall.ECONNREFUSED):
					wasRefused[i] = true
					refusals++
				case isOfNetwork && op.Op == "read" && errors.Is(err, syscall.ECONNRESET):
					resets++
				default:
					t.Errorf("seed %d: no real client returns %v", seed, err)
				}
			}
		})
		for i := range wasServed {
			if wasServed[i] && wasRefused[i] {
				t.Errorf("seed %d: request %d was served, although its dial has failed", seed, i)
			}
		}
	}
	if refusals == 0 || resets == 0 {
		t.Errorf("%d refusals and %d resets", refusals, resets)
	}
}

func TestErrorOfCallMatchesItsContext(t *testing.T) {
	errLost := errors.New("lock lost")
	mustRun(t, withFake(), func(p *sim.Process) {
		call := func(ctx context.Context) error {
			_, err := sim.Call(ctx, p, "A", "Op", func(time.Time) (int, error) { return 0, nil })
			return err
		}
		lost, lose := context.WithCancelCause(p.Context())
		p.Clock().AfterFunc(time.Microsecond, func() { lose(errLost) })
		for _, when := range []string{"during", "before"} {
			if err := call(lost); !errors.Is(err, context.Canceled) || !errors.Is(err, errLost) {
				t.Errorf("a context that has ended %s the call gives %v", when, err)
			}
		}
		timed, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Microsecond)
		defer cancel()
		if err := call(timed); err != context.DeadlineExceeded {
			t.Errorf("the timeout of a fake gives %#v, which code may take for a shutdown", err)
		}
	})
}

func TestCallReturnsBothResultsOfTheFake(t *testing.T) {
	errTaken := errors.New("taken")
	var holder string
	var err error
	mustRun(t, withFake(), func(p *sim.Process) {
		holder, err = sim.Call(p.Context(), p, "A", "Acquire", func(time.Time) (string, error) {
			return "c9", fmt.Errorf("acquire: %w", errTaken)
		})
	})
	if holder != "c9" || !errors.Is(err, errTaken) {
		t.Errorf("got %q and %v", holder, err)
	}
}

// sharesCounters has goroutines that use a fake without a mutex, under both kinds of timeout. Its checks use the fake too.
func sharesCounters(p *sim.Process) {
	counts := sim.Shared(p, "counts", func() map[string]int { return map[string]int{} })
	add := func(ctx context.Context, name string) (int, error) {
		return sim.Call(ctx, p, "A", "Add "+name, func(time.Time) (int, error) {
			counts[name]++
			return counts[name], p.Resource(name).Write(ctx)
		})
	}
	check := func() error {
		_, err := add(context.Background(), "checks")
		return err
	}
	p.Eventually("the fake answers", check)
	p.Cleanup(func() {
		if err := check(); err != nil {
			p.Fatalf("in Cleanup: %v", err)
		}
	})
	for range 4 {
		var all sync.WaitGroup
		all.Go(func() {
			ctx, cancel := context.WithTimeout(p.Context(), time.Second)
			defer cancel()
			add(ctx, "of package context")
		})
		all.Go(func() {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
			defer cancel()
			add(ctx, "of package clock")
		})
		all.Wait()
		p.Sleep(15 * time.Second)
	}
}

func TestRunsWithAFakeRepeat(t *testing.T) {
	machines.Thorough(t)
	for seed := range uint64(40) {
		sc := sim.Generate(sim.Service(), seed)
		first, second := mustRun(t, sc, sharesCounters), mustRun(t, sc, sharesCounters)
		if first.Hash() != second.Hash() {
			t.Errorf("seed %d: the hashes differ", seed)
		}
		if v := invariants.Check(first); !v.OK() {
			t.Errorf("seed %d: %v", seed, v.Worst().Text)
		}
	}
}

func TestFakeFollowsTheSeed(t *testing.T) {
	machines.Need(t)
	draws := func(seed uint64) (text string) {
		mustRun(t, plain(true, seed), func(p *sim.Process) {
			onFake(p, func() {
				for key := range map[string]bool{"a": true, "b": true, "c": true, "d": true, "e": true} {
					text += key
				}
				text += fmt.Sprint(" ", rand.Int(), " ")
			})
		})
		return text
	}
	orders := map[string]bool{}
	for seed := range uint64(10) {
		first, second := draws(seed), draws(seed)
		if first != second {
			t.Errorf("seed %d gives %q, and then %q", seed, first, second)
		}
		orders[strings.Fields(first)[0]] = true
	}
	if len(orders) < 2 {
		t.Errorf("all seeds give the order %v", orders)
	}
}

func TestTraceShowsResultsWithoutAddresses(t *testing.T) {
	type item struct {
		Owner   *string
		next    *item
		expires time.Time
		Since   time.Time
		byItem  map[*int]chan int
		at      uintptr
		body    []byte
		Unset   *int
	}
	loop := &item{Owner: new("c1"), expires: time.Now(), byItem: map[*int]chan int{new(3): nil}, at: 0xc000012345}
	loop.next, loop.Since, loop.body = loop, time.Unix(0, 0).UTC(), []byte("text")
	for want, result := range map[string]any{
		`→ item\{Owner: "c1", next: …, expires: …, Since: 1970-.* UTC, byItem: \[3: chan\], at: …, body: "text"\} \(`: loop,
		`→ \[5, 6\] \(`:    []*int{new(5), new(6)},
		`→ nil \(`:         (*item)(nil),
		`→ OK \(`:          struct{}{},
		`→ "x{199}… \(`:    strings.Repeat("x", 1e5),
		`→ error: full \(`: errors.New("full"),
	} {
		h := mustRun(t, withFake(), func(p *sim.Process) {
			sim.Call(p.Context(), p, "A", "Get\nthe key", func(time.Time) (any, error) {
				err, _ := result.(error)
				return result, err
			})
		})
		text := wholeTrace(h)
		child.Match(t, text, "c1 to A: Get the key "+want+`fake_call_test.go:\d+`)
		if address := regexp.MustCompile(`0x[0-9a-f]+`).FindString(text); address != "" {
			t.Errorf("the trace has the address %s:\n%s", address, text)
		}
	}
}

func TestResourceInAFakeCountsForItsCaller(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Aimed = aimedAtFake(scenario.LateRequest, 5*oneSecond)
	h := mustRun(t, sc, func(p *sim.Process) {
		if p.Client() == "c2" {
			sim.Shared(p, "row", func() *sim.Resource { return p.Resource("row") })
			return
		}
		p.Sleep(time.Second)
		row := sim.Shared(p, "row", func() *sim.Resource { return nil }) // c2 has made it
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
		defer cancel()
		sim.Call(ctx, p, "A", "Op", func(time.Time) (bool, error) { return true, row.Write(ctx) })
	})
	i := slices.IndexFunc(h.All, func(e history.Event) bool { return e.Kind == history.Used })
	if i < 0 {
		t.Fatal("the write of a caller that has given up is missing")
	}
	if write, reply := h.All[i], h.All[i+1]; write.Client != 0 || write.At < int64(6*time.Second) || reply.At != write.At {
		t.Errorf("want a write of c1 that takes no time, after 6s; got\n%s", wholeTrace(h))
	}
}

func TestGoroutineThatAFakeWakesIsNoPartOfIt(t *testing.T) {
	h := mustRun(t, withFake(), func(p *sim.Process) {
		changed := make(chan struct{})
		go onFake(p, func() { close(changed) })
		<-changed
		p.Resource("row").Write(p.Context())
	})
	child.Match(t, wholeTrace(h), "c1 writes to row", "!for c1")
}

func TestMistakesWithCallNameTheirFix(t *testing.T) {
	callsOn := func(server, request string) sim.Workload {
		return func(p *sim.Process) {
			sim.Call(p.Context(), p, server, request, func(time.Time) (bool, error) { return true, nil })
		}
	}
	inside := func(f sim.Workload) sim.Workload { return func(p *sim.Process) { onFake(p, func() { f(p) }) } }
	const waits = "the function waits.* move that wait before or after the call"
	inBubble := []sim.Option{simtest.InBubble(t)}
	for name, c := range map[string]struct {
		servers int
		code    sim.Workload
		options []sim.Option
		want    string
	}{
		"no server":      {0, callsOn("A", "Op"), inBubble, `remove Nodes\(0, 0\)`},
		"unknown server": {2, callsOn("dynamo", "Op"), inBubble, `sim.Call\("dynamo", "Op"\).* one of \["A" "B"\]`},
		"no request":     {1, callsOn("A", " "), inBubble, "pass the name of the operation"},
		"no bubble":      {1, callsOn("A", "Op"), nil, `simtest.InBubble\(t\)`},
		"p.Sleep":        {1, inside(func(p *sim.Process) { p.Sleep(time.Second) }), inBubble, waits},
		"time.Sleep":     {1, inside(func(*sim.Process) { time.Sleep(time.Second) }), inBubble, waits},
		"p.Critical":     {1, inside(func(p *sim.Process) { p.Critical("work") }), inBubble, waits},
		"nested":         {1, inside(callsOn("A", "Op")), inBubble, waits},
		"panic":          {1, inside(func(*sim.Process) { panic("in the fake") }), inBubble, "in the fake"},
		"FailNow":        {1, inside((*sim.Process).FailNow), inBubble, "FailNow"},
	} {
		t.Run(name, func(t *testing.T) {
			sc := sim.Generate(sim.Service().Calm().Nodes(c.servers, c.servers), 1)
			defer func() { child.Match(t, fmt.Sprint(recover()), c.want) }()
			runner.Run(sc, append(c.options, sim.Do(c.code))...)
		})
	}
}
