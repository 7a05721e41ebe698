package simredis_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// plain returns a scenario of nodes A, B, … and one client, without faults.
func plain(nodes int) scenario.Scenario {
	sc := scenario.Scenario{Version: scenario.Version, Name: "plain", Until: clock.Duration(time.Minute), Lock: scenario.Lock{
		TTL: clock.Duration(10 * time.Second), Factor: "0.01", Buffer: clock.Duration(2 * time.Millisecond),
		NodeTimeout: clock.Duration(50 * time.Millisecond), GiveUp: clock.Duration(5 * time.Second), Retry: scenario.Retry{Tries: 1},
	}}
	for i := range nodes {
		sc.Nodes = append(sc.Nodes, scenario.Node{Name: string(rune('A' + i))})
	}
	sc.Clients = []scenario.Client{{Name: "c1"}}
	d := network.Path{Delay: network.Delay{Min: clock.Duration(time.Millisecond)}}
	sc.Network = network.Config{Request: d, Reply: d}
	return sc
}

func run(t *testing.T, sc scenario.Scenario, w sim.Workload) *history.History {
	t.Helper()
	h, err := runner.Run(sc, simtest.InBubble(t), sim.Do(w))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// commands are sent one after another. A + stands for a space.
var commands = []struct{ do, want string }{
	{"ping", "PONG"}, {"echo x", "x"},
	{"get k", "<nil>"}, {"set k v", "OK"}, {"get k", "v"}, {"set k w nx", "<nil>"}, {"set k w xx get", "v"}, {"get k", "w"},
	{"set n v px 0", "ERR invalid expire time in 'set' command"}, {"set n v px x", "ERR value is not an integer or out of range"},
	{"set n v nx xx", "ERR syntax error"}, {"set n v px 100000 nx", "OK"}, {"pttl n", "99998"}, {"set n v2 keepttl", "OK"}, {"get n", "v2"},
	{"pttl n", "99992"}, {"ttl k", "-1"}, {"ttl none", "-2"}, {"exists k n none k", "3"}, {"strlen k", "1"}, {"getrange k 0 -1", "w"}, {"getrange k 1 5", ""}, {"getrange k -9 0", "w"}, {"getrange k -1 -2", ""}, {"append k xy", "3"}, {"get k", "wxy"},
	{"expire k 10", "1"}, {"ttl k", "10"}, {"persist k", "1"}, {"ttl k", "-1"}, {"pexpire k 0", "1"}, {"get k", "<nil>"},
	{"incr i", "1"}, {"incrby i 5", "6"}, {"decr i", "5"}, {"incr n", "ERR value is not an integer or out of range"},
	{"incrby i +5", "ERR value is not an integer or out of range"}, {"set i 007", "OK"}, {"incr i", "ERR value is not an integer or out of range"},
	{"mset a 1 b 2", "OK"}, {"mget a b c", "[1 2 <nil>]"}, {"del a b c", "2"}, {"setnx a 1", "1"}, {"setnx a 2", "0"}, {"getset a 3", "1"}, {"getdel a", "3"},
	{"setex a 5 v", "OK"}, {"psetex a 0 v", "ERR invalid expire time in 'psetex' command"}, {"type a", "string"},
	{"nosuch l a b", "ERR unknown command 'nosuch', with args beginning with: 'l' 'a' 'b' "},
	{"get", "ERR wrong number of arguments for 'get' command"}, {"client wrong", "ERR unknown subcommand 'wrong'. Try CLIENT HELP."},
	{"exec", "ERR EXEC without MULTI"},
	{"eval return+redis.call('get',KEYS[1]) 1 n", "v2"}, {"eval return+{1,'a',{2},false,3} 0", "[1 a [2] <nil> 3]"},
	{"eval return+redis.error_reply('MY+err') 0", "MY err"}, {"eval return+redis.status_reply('fine') 0", "fine"},
	{"eval return+redis.call('nope') 0", "ERR Unknown Redis command called from script"},
	{"eval return+redis.pcall('incr',KEYS[1]).err 1 n", "ERR value is not an integer or out of range"},
	{"eval mine=1 0", "ERR user_script:1: Attempt to modify a readonly table"}, {"eval return+mine 0", "ERR user_script:1: Script attempted to access nonexistent global variable 'mine'"},
	{"eval return+ARGV[1] 0 x", "x"}, {"eval x 0 x", "ERR Error compiling script (new function)"},
	{"eval return+1 2 k", "ERR Number of keys can't be greater than number of args"},
	{"evalsha 0123 0", "NOSCRIPT No matching script. Please use EVAL."}, {"script load return+7", "59b6ab2fbe0ee4b25733de0f62e6cda4899ef8e9"},
}

// answers returns the answers that a client gets to commands.
func answers(ctx context.Context, c *redis.Client) (list []string) {
	for _, r := range commands {
		var args []any
		for _, a := range strings.Split(r.do, " ") {
			args = append(args, strings.ReplaceAll(a, "+", " "))
		}
		v, err := c.Do(ctx, args...).Result()
		got := fmt.Sprint(v)
		if err != nil && err != redis.Nil {
			got = err.Error()
		}
		list = append(list, got)
	}
	return list
}

// TestCommands checks the answers of a simulated node. It ignores what follows a colon, because
// Redis compiles scripts with another version of Lua.
func TestCommands(t *testing.T) {
	run(t, plain(1), func(p *sim.Process) {
		c := simredis.Client(p, "A")
		defer c.Close()
		compare(t, answers(p.Context(), c))
	})
}

// TestCommandsOfRedis checks that a real server gives the same answers.
func TestCommandsOfRedis(t *testing.T) {
	server := testservers.New(t, testservers.Redis)
	c := redis.NewClient(&redis.Options{Addr: server.Addr, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute})
	defer c.Close()
	compare(t, answers(context.Background(), c))
}

func compare(t *testing.T, got []string) {
	t.Helper()
	for i, r := range commands {
		head, _, _ := strings.Cut(got[i], ":")
		head, _, _ = strings.Cut(head, " script: ")
		head = strings.TrimSuffix(head, " script")
		if strings.HasPrefix(r.do, "pttl") && got[i] != "-1" {
			continue // time passes
		}
		if whole, _, _ := strings.Cut(got[i], " script: "); head != r.want && whole != r.want {
			t.Errorf("%s: %s, want %s", r.do, got[i], r.want)
		}
	}
}

// TestLockOverGoRedis runs the lock with its real transport and go-redis, on simulated servers.
func TestLockOverGoRedis(t *testing.T) {
	testkit.Thorough(t)
	work := func(p *sim.Process) {
		var nodes []redlock.Node
		for _, c := range simredis.Clients(p) {
			defer c.Close()
			nodes = append(nodes, redlock.RedisNode(c))
		}
		inner, err := redlock.New(nodes, redlock.WithClock(p.Clock()), redlock.WithRand(func() uint64 { return uint64(p.Rand("owner", 1<<62)) }),
			redlock.WithClockDriftFactor(0.02), redlock.WithRetry(redlock.Between(5*time.Millisecond, 50*time.Millisecond)))
		if err != nil {
			t.Error(err)
			return
		}
		defer inner.Close()
		l := p.Witness(inner)
		for range 3 {
			token, err := l.Acquire(p.Context(), "k", time.Second)
			if err != nil {
				return
			}
			p.Sleep(token.Remaining() / 4)
			if err := l.Release(p.Context(), "k", token); err != nil && p.Context().Err() == nil {
				p.Logf("release: %v", err)
			}
		}
	}
	r, again := outcome.NewTester(simtest.InBubble(t), sim.Do(work)), outcome.NewTester(simtest.InBubble(t), sim.Do(work))
	defer r.Close()
	defer again.Close()
	leases := 0
	for seed := range uint64(20) {
		sc := scenario.Plain(3, 5)
		sc.Seed = seed
		h, err := r.Run(sc)
		if err != nil {
			t.Fatal(err)
		}
		v := r.Check()
		if leases += len(v.Leases); !v.OK() {
			t.Errorf("seed %d: %v", seed, v.Err())
		}
		if h2, err := again.Run(sc); err != nil || h.Hash() != h2.Hash() {
			step := history.FirstDifference(h, h2)
			t.Errorf("seed %d: another run differs at step %d (%v):\n%+v\n%+v", seed, step, err, h.Event(step), h2.Event(step))
		}
	}
	if leases < 100 {
		t.Errorf("%d leases", leases)
	}
}

// TestConnections checks what a go-redis client notices when the network fails, and when.
func TestConnections(t *testing.T) {
	sc := plain(1)
	sc.Faults = []scenario.Fault{{Kind: "crash", On: "A", At: clock.Duration(time.Second), For: clock.Duration(time.Second), Refuse: true}}
	sc.Network.Rules = []network.Rule{{From: "A", To: "c1", Nth: 2, Drop: true}}
	var log []string
	record := func(p *sim.Process, begin time.Time, what string, err error) {
		log = append(log, fmt.Sprint(what, " after ", time.Since(begin), ": ", err))
	}
	run(t, sc, func(p *sim.Process) {
		once := simredis.Options(p, "A")
		once.MaxRetries, once.ReadTimeout = -1, 300*time.Millisecond
		// Versions of go-redis differ in how they back off.
		once.DialerRetries = 1
		once.DialerRetryTimeout = time.Nanosecond
		c := redis.NewClient(once)
		defer c.Close()
		begin := time.Now()
		record(p, begin, "set", c.SetNX(p.Context(), "k", "v", 10*time.Second).Err())
		record(p, begin, "lost reply", c.Get(p.Context(), "k").Err())
		retries := simredis.Options(p, "A")
		retries.ReadTimeout = 300 * time.Millisecond
		again := redis.NewClient(retries)
		defer again.Close()
		time.Sleep(time.Until(begin.Add(1100 * time.Millisecond)))
		record(p, begin, "down", c.Get(p.Context(), "k").Err())
		time.Sleep(time.Until(begin.Add(2100 * time.Millisecond)))
		record(p, begin, "up again", again.Get(p.Context(), "k").Err())
	})
	want := []string{"set after 8ms: <nil>", "lost reply after 308ms: ", "down after 1.102", "up again after 2.108s: redis: nil"}
	for i, w := range want {
		if i >= len(log) || !strings.HasPrefix(log[i], w) {
			t.Errorf("line %d:\n%s\nwant %q", i, strings.Join(log, "\n"), w)
		}
	}
}

// TestLateCopy: a request that the server refuses after the client has got the lock does not change
// which key belongs to that lock.
func TestLateCopy(t *testing.T) {
	sc := plain(1)
	sc.Network.Rules = []network.Rule{{From: "c1", To: "A", Nth: 1, Late: clock.Duration(time.Second)}}
	h := run(t, sc, func(p *sim.Process) {
		o := simredis.Options(p, "A")
		o.MaxRetries, o.ReadTimeout = -1, 300*time.Millisecond
		c := redis.NewClient(o)
		defer c.Close()
		if c.SetNX(p.Context(), "k", "late", 10*time.Second).Err() == nil {
			t.Error("the first request was not late")
		}
		if ok, err := c.SetNX(p.Context(), "k", "mine", 10*time.Second).Result(); !ok {
			t.Error(err)
		}
		time.Sleep(time.Second)
		p.Holds("k", p.Clock().Now().Add(5*time.Second))
	})
	if v := invariants.Check(h); !v.OK() || len(v.Leases) != 1 || v.Leases[0].Owner != "mine" {
		t.Errorf("%+v; %v", v.Leases, v.Err())
	}
}
