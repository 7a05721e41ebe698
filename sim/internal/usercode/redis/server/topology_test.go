package server

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/internal/usercode/redis/resp"

	"pgregory.net/rapid"
)

func onEachKind(t *testing.T, test func(*testing.T, testservers.Kind)) {
	testkit.Thorough(t)
	for _, kind := range []testservers.Kind{testservers.Redis, testservers.NewerRedis} {
		t.Run(string(kind), func(t *testing.T) { test(t, kind) })
	}
}

// await repeats a command until its reply has a text.
func (c *realConn) await(want string, args ...string) {
	for start := time.Now(); !strings.Contains(fmt.Sprint(c.do(args...)), want); {
		if time.Since(start) > patience {
			c.t.Fatalf("%q never answers %q", args, want)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// isPartOf reports whether a simulated reply says what a real one does. It may lack fields of a map and lines of a
// text. Rename turns the simulated server's address and ID into the real one's.
func isPartOf(got, want resp.Value, rename *strings.Replacer) bool {
	same := func(got, want resp.Value) bool { return isPartOf(got, want, rename) }
	if fmt.Sprintf("%T", got) != fmt.Sprintf("%T", want) {
		return false
	}
	switch got := got.(type) {
	case resp.Map:
		for name, value := range docOf(got) {
			if !same(value, docOf(want)[name]) {
				return false
			}
		}
		return true
	case resp.Array:
		return slices.EqualFunc(got, resp.Items(want), same)
	case resp.Verbatim:
		for line := range strings.Lines(rename.Replace(string(got))) {
			if !strings.Contains(resp.Text(want), line) {
				return false
			}
		}
		return got != ""
	}
	return rename.Replace(fmt.Sprint(got)) == fmt.Sprint(want)
}

// compareDiscovery sends commands in RESP3 to a simulated and a real server.
func compareDiscovery(t *testing.T, machine *stillMachine, real *realConn, rename *strings.Replacer, commands string) {
	ours := stillConn{machine: machine}
	ours.send("hello", "3")
	ours.replies()
	real.do("hello", "3")
	for line := range strings.SplitSeq(commands, ";") {
		args := strings.Fields(line)
		ours.send(args...)
		if got, want := ours.replies()[0], real.do(args...); !isPartOf(got, want, rename) {
			t.Errorf("%q: got %q, want %q", args, got.AppendTo(nil, 3), want.AppendTo(nil, 3))
		}
	}
	for _, name := range resp.Texts(real.do("command", "list", "filterby", "pattern", strings.Fields(commands)[0]+"|*")) {
		ours.send(strings.Split(name, "|")...)
		if reply := fmt.Sprint(ours.replies()[0]); strings.HasPrefix(reply, "ERR unknown") {
			t.Errorf("%s is neither simulated nor listed", name)
		}
	}
}

func TestSameAnswersAsSentinel(t *testing.T) {
	onEachKind(t, func(t *testing.T, kind testservers.Kind) {
		ip, port, _ := net.SplitHostPort(shared.Server(t, kind).Addr)
		real := dialReal(t, testservers.New(t, kind, testservers.AsSentinel).Addr)
		defer real.Close()
		real.do("sentinel", "monitor", "main", ip, port, "1")
		real.await("flags master ", "sentinel", "master", "main")
		compareDiscovery(t, newStillMachine(), real, strings.NewReplacer(ipOf(0), ip, "6379", port),
			`sentinel get-master-addr-by-name main; sentinel sentinels main; sentinel replicas main; sentinel slaves main;
			sentinel master main; sentinel ckquorum main; sentinel master; sentinel replicas a b; sentinel odd; sentinel;
			subscribe +switch-master`)
	})
}

// inCluster has what a cluster does otherwise than a standalone server. "~" is a space, and "|" the end of a line.
const inCluster = `select 0; select 1; select 99; set a 1; move a 1; copy a {a}2 db 0; asking; readonly;
	mget a b; mget a {a}2; mset a b {a}2 c; mset a 1 b 2; blpop {l}1 {m}2 0; xread streams a b 0 0; watch a b;
	multi; get a; get b; exec; exec; multi; mget a b; exec; multi; get a; get {a}2; ping; exec;
	watch b; multi; get a; exec; spublish a b; ssubscribe a b;
	eval return~1 2 a b; eval return~1 1 a b; eval return~redis.call('get','b') 1 a;
	eval return~(pcall(redis.call,'mget','a','b')) 0;
	eval #!lua|return~redis.call('get','b') 1 a; eval #!lua|return~redis.call('get','{a}2') 1 a;
	eval #!lua|redis.call('get','a')~redis.call('get','b') 0;
	eval #!lua~flags=allow-cross-slot-keys|return~redis.call('get','b') 1 a; eval #!lua~flags=no-cluster|return~1 0`

func TestSameAnswersAsCluster(t *testing.T) {
	onEachKind(t, func(t *testing.T, kind testservers.Kind) {
		addr := testservers.New(t, kind, "--cluster-enabled", "yes", "--cluster-announce-ip", "127.0.0.1").Addr
		real := dialReal(t, addr)
		defer real.Close()
		real.do("cluster", "addslotsrange", "0", "16383")
		real.await("cluster_state:ok", "cluster", "info")

		machine := newStillMachine()
		machine.members = []int{0}
		ip, port, _ := net.SplitHostPort(addr)
		rename := strings.NewReplacer(ipOf(0), ip, "16379", fmt.Sprint(integer(port)+10000), "6379", port,
			string(nodeID(0)), resp.Text(real.do("cluster", "myid")))
		compareDiscovery(t, machine, real, rename,
			`cluster slots; cluster shards; cluster nodes; cluster info; cluster myid; info cluster; cluster odd;
			cluster slots 1; cluster keyslot; cluster keyslot 123456789; cluster keyslot a{b}{c}; cluster keyslot {}{a};
			cluster keyslot {{a}}; cluster keyslot }a{é`)

		tw := newTwins(t, addr, "2")
		defer tw.close()
		for line := range strings.SplitSeq(inCluster, ";") {
			args := strings.Fields(line)
			for i := range args {
				args[i] = strings.NewReplacer("~", " ", "|", "\n").Replace(args[i])
			}
			tw.do(0, args...)
		}

		sequences := sequences(dataCommands(t, addr))
		check(t, func(t *rapid.T) {
			compareSequence(t, addr, protocols.Draw(t, "protocol"), sequences.Draw(t, "commands"))
		})
	})
}

func TestSameKeysAsRedis(t *testing.T) {
	onEachRedis(t, func(t *testing.T, addr string) {
		real := dialReal(t, addr)
		defer real.Close()
		for name, d := range dataCommands(t, addr) {
			if d["arguments"] == nil {
				continue
			}
			examples := rapid.Custom(func(t *rapid.T) []string { return drawCommand(t, name, d) })
			for seed := range 5 {
				args := examples.Example(seed)
				ours := stillConn{machine: newStillMachine()}
				ours.send(args...)
				if ours.machine.lacked != nil {
					continue
				}
				want := resp.Texts(real.do(append([]string{"command", "getkeys"}, args...)...))
				if got := routingKeys(args); !slices.Equal(got, want) {
					t.Errorf("%q: got the keys %q, want %q", args, got, want)
				}
			}
		}
	})
}

func TestServerWithoutSlotsRedirects(t *testing.T) {
	c := stillConn{machine: newStillMachine()}
	c.machine.members = []int{1, 0}
	c.send("get", "a")
	c.send("ping")
	want := []resp.Value{resp.Error("MOVED 15495 192.0.2.2:6379"), resp.Status("PONG")}
	if got := c.replies(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSameSettingsAsRedis(t *testing.T) {
	onEachKind(t, func(t *testing.T, kind testservers.Kind) {
		real := dialReal(t, testservers.New(t, kind, "--appendonly", "yes").Addr)
		defer real.Close()
		_, ours := lackedBy("info memory persistence")
		want := resp.Text(real.do("info"))
		for line := range strings.Lines(resp.Text(ours)) {
			if strings.HasPrefix(line, "used_memory") {
				line = line[:strings.Index(line, ":")+1]
			}
			if !strings.Contains(want, "\n"+line) {
				t.Errorf("a real server's INFO lacks %q", line)
			}
		}
		for _, field := range []string{"maxmemory_policy:noeviction", "aof_enabled:1"} {
			if _, all := lackedBy("info"); !strings.Contains(resp.Text(all), field) {
				t.Errorf("INFO lacks %s", field)
			}
		}
	})
}
