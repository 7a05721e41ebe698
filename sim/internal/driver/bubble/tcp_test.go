package bubble_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

const millisecond = clock.Duration(time.Millisecond)

// withStore returns a scenario with one client, the host "store", and a latency of 1 ms.
func withStore(faults ...scenario.Fault) sim.Scenario {
	sc := scenario.Plain(1, 1)
	sc.Clients = append(sc.Clients, scenario.Client{Name: "store", Host: true})
	path := network.Path{Delay: network.Delay{Min: millisecond}}
	sc.Network, sc.Faults = network.Config{Request: path, Reply: path}, faults
	return sc
}

func runWith(t *testing.T, sc sim.Scenario, code sim.Workload, opts ...sim.Option) *history.History {
	t.Helper()
	machines.Need(t)
	h, err := runner.Run(sc, append(opts, simtest.InBubble(t), sim.Do(code))...)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// serving is the host "store", which handles each connection to port 7.
func serving(handle func(*sim.Process, net.Conn)) sim.Option {
	return simtest.Host("store", func(p *sim.Process) {
		l, _ := net.Listen("tcp", ":7")
		for {
			c, _ := l.Accept()
			go handle(p, c)
		}
	})
}

// The client dials, writes one second later, and waits for the echo for up to ten.
func TestTCP(t *testing.T) {
	edited := func(edit func(*sim.Scenario)) sim.Scenario {
		sc := withStore()
		edit(&sc)
		return sc
	}
	fault := func(kind, on string, at, lasts clock.Duration) sim.Scenario {
		return withStore(scenario.Fault{Kind: kind, On: on, At: at, For: lasts})
	}
	cut := func(at clock.Duration) sim.Scenario {
		return edited(func(sc *sim.Scenario) {
			sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"store"}, At: at, For: 2 * second}}
		})
	}
	aimed := func(kind scenario.AimedKind, lasts clock.Duration) sim.Scenario {
		return edited(func(sc *sim.Scenario) {
			sc.Aimed = []scenario.Aimed{{Kind: kind, On: "c1", Call: scenario.CallSend, Key: "store:7", For: lasts}}
		})
	}
	slow := fault("crash", "store", second/2, 0)
	slow.Clients[0].Clock.Rate = clock.Ratio(1, 2)
	late := edited(func(sc *sim.Scenario) {
		sc.Network.Rules = []network.Rule{{From: "store", To: "c1", Nth: 1, Late: second}}
	})
	for _, c := range []struct {
		name, address string
		sc            sim.Scenario
		err           error
		ms            int64
	}{
		{"latency", "store:7", withStore(), nil, 1004},
		{"by IP address", "198.51.100.2:7", withStore(), nil, 1004},
		{"closed port", "store:8", withStore(), syscall.ECONNREFUSED, 2},
		{"pause", "store:7", fault("pause", "store", millisecond/2, 3*second), nil, 3001},
		{"partition", "store:7", cut(second / 2), nil, 4004},
		{"partition of the dial", "store:7", cut(0), nil, 4004},
		{"late reply", "store:7", late, nil, 2004},
		{"crash", "store:7", fault("crash", "store", second/2, 0), os.ErrDeadlineExceeded, 11002},
		{"slow clock", "store:7", slow, os.ErrDeadlineExceeded, 22002},
		{"restart", "store:7", fault("crash", "store", second/2, second), syscall.ECONNRESET, 1500},
		{"reset", "store:7", fault("reset", "c1", second/2, 0), syscall.ECONNRESET, 1002},
		{"late request", "store:7", aimed(scenario.LateRequest, 3*second), nil, 4003},
		{"lost request", "store:7", aimed(scenario.LostRequest, 0), syscall.ECONNRESET, 1002},
		{"lost reply", "store:7", aimed(scenario.LostReply, 0), syscall.ECONNRESET, 1003},
	} {
		runWith(t, c.sc, func(p *sim.Process) {
			conn, err := net.Dial("tcp", c.address)
			if err == nil {
				time.Sleep(time.Second)
				conn.SetDeadline(time.Now().Add(10 * time.Second))
				_, err = conn.Write([]byte("x"))
			}
			if err == nil {
				_, err = conn.Read(make([]byte, 1))
			}
			if !errors.Is(err, c.err) || p.TrueTime().Milliseconds() != c.ms {
				t.Errorf("%s: %v at %v, want %v at %d ms", c.name, err, p.TrueTime(), c.err, c.ms)
			}
		}, serving(func(_ *sim.Process, c net.Conn) { io.Copy(c, c) }))
	}
}

func TestLostDataArrivesInOrderAfterClose(t *testing.T) {
	sc := withStore()
	sc.Network.Rules = []network.Rule{{From: "c1", To: "store", Nth: 1, Drop: true}}
	var got []byte
	var at time.Duration
	runWith(t, sc, func(*sim.Process) {
		conn, _ := net.Dial("tcp", "store:7")
		conn.Write([]byte("first "))
		conn.Write([]byte("second"))
		time.Sleep(50 * time.Millisecond)
		conn.Close()
	}, serving(func(p *sim.Process, c net.Conn) {
		got, _ = io.ReadAll(c)
		at = p.TrueTime()
	}))
	if want := 253 * time.Millisecond; string(got) != "first second" || at != want {
		t.Errorf("%q and its end came at %v, want %v", got, at, want)
	}
}

func TestListenerRules(t *testing.T) {
	runWith(t, withStore(), func(*sim.Process) {
		want := func(target error) func(io.Closer, error) {
			return func(_ io.Closer, err error) {
				if !errors.Is(err, target) {
					t.Errorf("got %v, want %v", err, target)
				}
			}
		}
		l, _ := net.Listen("tcp", ":http")
		want(syscall.EADDRINUSE)(net.Listen("tcp", ":80"))
		want(syscall.EADDRNOTAVAIL)(net.Listen("tcp", "store:81"))
		want(nil)(net.Dial("tcp", "localhost:80"))
		want(syscall.ECONNREFUSED)(net.Dial("tcp", "store:80"))
		l.Close()
		want(net.ErrClosed)(l.Accept())
		want(syscall.ECONNREFUSED)(net.Dial("tcp", "localhost:80"))
	}, simtest.Host("store", func(*sim.Process) { net.Listen("tcp", "localhost:80") }))
}

func TestDialGoesOnIfItsRefusalIsLost(t *testing.T) {
	sc := withStore()
	sc.Network.Cuts = []network.Cut{{From: []string{"store"}, To: []string{"c1"}, For: second / 2, OneWay: true}}
	runWith(t, sc, func(p *sim.Process) {
		if _, err := net.DialTimeout("tcp", "store:8", time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%v at %v", err, p.TrueTime())
		}
	}, serving(nil))
}
