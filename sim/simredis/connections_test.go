package simredis_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/usercode/redis/resp"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

const ms = time.Millisecond

// A wire is a connection to server A without a client library.
type wire struct {
	net.Conn
	t *testing.T
	p *sim.Process
	r *bufio.Reader
}

// dial connects, sends commands and drops their replies.
func dial(t *testing.T, p *sim.Process, commands ...string) wire {
	c, err := simredis.Dialer(p, "A")(p.Context(), "tcp", "")
	if err != nil {
		p.Fatalf("%v", err)
	}
	w := wire{c, t, p, bufio.NewReader(c)}
	for _, command := range commands {
		w.send(command)
		w.read()
	}
	return w
}

func (w wire) send(commands string) {
	if _, err := fmt.Fprintln(w, commands); err != nil {
		w.t.Errorf("%s: %v", commands, err)
	}
}

func (w wire) read() string {
	w.SetReadDeadline(time.Now().Add(10 * time.Second))
	reply, err := resp.Read(w.r)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "silence"
	case err != nil:
		return err.Error()
	case resp.IsNull(reply):
		return "null"
	}
	return fmt.Sprint(reply)
}

// want reads a reply, which must come in a certain millisecond of the run.
func (w wire) want(want string, at time.Duration) {
	w.t.Helper()
	if got := w.read(); got != want || w.p.TrueTime().Truncate(ms) != at {
		w.t.Errorf("%s at %v, want %s at %v", got, w.p.TrueTime(), want, at)
	}
}

func TestClosedConnections(t *testing.T) {
	run(t, plain(1), func(p *sim.Process) {
		byClient, byServer := dial(t, p), dial(t, p, "quit")
		byServer.want("EOF", 6*ms)
		byClient.send("blpop l 0")
		byClient.Close()
		if _, err := fmt.Fprintln(byClient, "incr n"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a write after Close: %v", err)
		}
		if _, err := fmt.Fprintln(byServer, "incr n"); err == nil {
			t.Error("a write after the server has closed: no error")
		}
		u := newUser(t, p)
		u.do("rpush l a")
		u.want("keys *", "[l]")
	})
}

func TestBlockedCommands(t *testing.T) {
	sc := plain(1)
	sc.Nodes[0].Clock.Rate = halfAgain
	sc.Faults = []scenario.Fault{{Kind: "failover", On: "A", At: 9 * second, By: 3 * second}}
	run(t, sc, func(p *sim.Process) {
		late, early, other := dial(t, p), dial(t, p), dial(t, p)
		sleepUntil(p, time.Second)
		early.send("blpop l 0\nping")
		late.send("blpop l 3")
		sleepUntil(p, 2*time.Second)
		other.send("rpush l a")
		early.want("[l a]", 2002*ms)
		early.want("PONG", 2002*ms)
		late.want("null", 3002*ms) // by the server's clock

		other.send("rpush l b")
		sleepUntil(p, 7*time.Second)
		other.send("lpop l")
		late.send("blpop l 0")
		late.want("[l b]", 9001*ms) // the replica has not seen the pop
	})
}

func TestExpiryOfAStreamEndsTheWaitOfItsGroup(t *testing.T) {
	const noGroup = "NOGROUP No such key '%s' or consumer group 'g' in XREADGROUP with GROUP option"
	run(t, plain(1), func(p *sim.Process) {
		admin, early, late, plainReader := dial(t, p), dial(t, p), dial(t, p), dial(t, p)
		sleepUntil(p, time.Second)
		admin.send("xgroup create s g $ mkstream\nxgroup create later g $ mkstream\npexpire s 2000")
		sleepUntil(p, 2*time.Second)
		early.send("xreadgroup group g c block 0 streams s >")
		late.send("xreadgroup group g c block 9000 streams later >")
		plainReader.send("xread block 5000 streams s $")
		early.want(fmt.Sprintf(noGroup, "s"), 3003*ms)

		sleepUntil(p, 4*time.Second)
		admin.send("pexpire later 1000") // during the wait
		late.want(fmt.Sprintf(noGroup, "later"), 5003*ms)
		plainReader.want("null", 7003*ms)
	})
}

func TestPushesTravelOverTheNetwork(t *testing.T) {
	crash := func(refuse bool) func(*scenario.Scenario) {
		return func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "crash", On: "A", At: second, For: 3 * second, Refuse: refuse}}
		}
	}
	for name, c := range map[string]struct {
		edit func(*scenario.Scenario)
		want string
		at   time.Duration
	}{
		"latency": {func(sc *scenario.Scenario) {
			sc.Network.Reply.Delay.Min = clock.Duration(70 * ms)
		}, "[message c first]", 2071 * ms},
		"partition": {func(sc *scenario.Scenario) {
			sc.Network.Cuts = []network.Cut{{From: []string{"A"}, To: []string{"c1"}, At: second, For: 2 * second}}
		}, "silence", 10004 * ms},
		"pause that ends as the second arrives": {func(sc *scenario.Scenario) {
			sc.Network.Reply.Delay.Min = clock.Duration(400 * ms)
			sc.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: second, For: clock.Duration(1501 * ms)}}
		}, "[message c first]", 2501 * ms},
		"crash of the process": {crash(true), "EOF", 1001 * ms},
		"crash of the machine": {crash(false), "EOF", 4001 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			sc := plain(1)
			sc.Clients = append(sc.Clients, scenario.Client{Name: "c2"})
			c.edit(&sc)
			run(t, sc, func(p *sim.Process) {
				if p.Client() == "c1" {
					dial(t, p, "subscribe c").want(c.want, c.at)
					return
				}
				publisher := dial(t, p)
				sleepUntil(p, 2*time.Second)
				publisher.send("publish c first")
				time.Sleep(100 * ms)
				fmt.Fprintln(publisher, "publish c second") // fails after a crash
			})
		})
	}
}

func TestExpiryAndEvictionAreChanges(t *testing.T) {
	sc := plain(1)
	sc.Faults = []scenario.Fault{{Kind: "evict", On: "A", At: 2 * second, Key: "h"}}
	run(t, sc, func(p *sim.Process) {
		dial(t, p, "set k v px 1000", "set l v px 1000", "hset h a 1")
		watchers := []wire{dial(t, p, "watch l", "multi"), dial(t, p, "watch h", "multi")}
		tracker := dial(t, p, "hello 3", "client tracking on optin",
			"client caching yes", "get k", "get l", "client caching yes", "hlen h")
		tracker.want("[invalidate [k]]", 1005*ms)
		tracker.want("[invalidate [h]]", 2001*ms)
		for _, w := range watchers {
			w.send("exec")
			w.want("null", p.TrueTime()+2*ms)
		}
		tracker = dial(t, p, "hello 3", "client tracking on bcast prefix a noloop", "set a1 v")
		dial(t, p, "set b v", "set a2 v")
		tracker.want("[invalidate [a2]]", p.TrueTime())
	})
}

func TestHistoryHasGapsAndNoPasswords(t *testing.T) {
	h := run(t, plain(1), func(p *sim.Process) {
		dial(t, p, "AUTH secret", "auth me secret", "hello 3 auth me secret", "hello auth secret",
			"config set requirepass secret", "acl setuser me >secret", "migrate machine 1 k 0 1 auth2 me secret")
	})
	if texts := strings.Join(h.Texts, "\n"); strings.Contains(texts, "secret") || !strings.Contains(texts, "hello 3") {
		t.Error(texts)
	}
	var got []string
	for _, gap := range h.Gaps {
		got = append(got, gap.Name)
	}
	if got = slices.Compact(got); !slices.Equal(got, []string{"CONFIG", "ACL", "MIGRATE"}) {
		t.Errorf("not simulated: %q", got)
	}
}
