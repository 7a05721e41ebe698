package simredis_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

const second = clock.Duration(time.Second)

// A user sends commands to server A.
type user struct {
	client *redis.Client
	t      *testing.T
	p      *sim.Process
}

func newUser(t *testing.T, p *sim.Process) user { return user{simredis.Client(p, "A"), t, p} }

func (u user) do(command string) string {
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	reply, err := u.client.Do(u.p.Context(), args...).Result()
	if err != nil && err != redis.Nil {
		u.t.Errorf("%s: %v", command, err)
	}
	return fmt.Sprint(reply)
}

func (u user) want(command, want string) {
	u.t.Helper()
	if got := u.do(command); got != want {
		u.t.Errorf("at %v, %s: %s, want %s", u.p.TrueTime(), command, got, want)
	}
}

func sleepUntil(p *sim.Process, at time.Duration) { time.Sleep(at - p.TrueTime()) }

// types has, for each type, the commands that add an item to the key k and that count the items.
var types = []struct{ add, count string }{
	{"append k %s", "strlen k"}, {"hset k %s v", "hlen k"}, {"rpush k %s", "llen k"}, {"sadd k %s", "scard k"},
	{"zadd k 1 %s", "zcard k"}, {"xadd k * f %s", "xlen k"}, {"pfadd k %s", "pfcount k"},
}

// TestFaultsStrikeEveryType adds items at 0 s and 2 s to a key with a TTL of 10 s. The fault is at 3 s.
func TestFaultsStrikeEveryType(t *testing.T) {
	crash := scenario.Fault{Kind: "crash", For: second}
	lossyCrash := scenario.Fault{Kind: "crash", For: second, By: 2 * second}
	for name, c := range map[string]struct {
		fault       scenario.Fault
		persistence node.Persistence
		seconds     int
		left        int
	}{
		"crash":          {crash, node.Forgets, 5, 0},
		"always":         {crash, node.Always, 5, 2},
		"always expires": {crash, node.Always, 11, 0},
		"everysec":       {lossyCrash, node.EverySecond, 5, 1},
		"snapshot":       {lossyCrash, node.Snapshot, 5, 1},
		"failover":       {scenario.Fault{Kind: "failover", By: 2 * second}, "", 5, 1},
		"evict":          {scenario.Fault{Kind: "evict", Key: "k"}, "", 5, 0},
		"evict volatile": {scenario.Fault{Kind: "evict", Key: "*"}, "", 5, 0},
		"evict another":  {scenario.Fault{Kind: "evict", Key: "l"}, "", 5, 2},
		"flush":          {scenario.Fault{Kind: "flush"}, "", 5, 0},
		"step ahead":     {scenario.Fault{Kind: "step", By: 6 * second}, "", 5, 0},
		"step back":      {scenario.Fault{Kind: "step", By: -6 * second}, "", 15, 2},
		"fast":           {scenario.Fault{Kind: "rate", Rate: halfAgain, For: 9 * second}, "", 8, 0},
	} {
		t.Run(name, func(t *testing.T) {
			sc := plain(1)
			c.fault.On, c.fault.At = "A", 3*second
			sc.Faults, sc.Nodes[0].Persistence = []scenario.Fault{c.fault}, c.persistence
			for db, kind := range types {
				run(t, sc, func(p *sim.Process) {
					o := simredis.Options(p, "A")
					o.DB = db
					u := user{redis.NewClient(o), t, p}
					defer u.client.Close()
					u.do(fmt.Sprintf(kind.add, "a"))
					u.do("expire k 10")
					sleepUntil(p, 2*time.Second)
					u.do(fmt.Sprintf(kind.add, "b"))
					sleepUntil(p, time.Duration(c.seconds)*time.Second)
					u.want(kind.count, fmt.Sprint(c.left))
					u.do(fmt.Sprintf(kind.add, "c"))
					u.want(kind.count, fmt.Sprint(c.left+1))
				})
			}
		})
	}
}

// halfAgain is the rate of a clock that runs 50 % fast.
var halfAgain = clock.Ratio(3, 2)

func TestFailoverRestoresWhatWasReplaced(t *testing.T) {
	sc := plain(1)
	sc.Faults = []scenario.Fault{
		{Kind: "failover", On: "A", At: 3 * second, By: 2 * second},
		{Kind: "evict", On: "A", At: 4 * second, Key: "*"},
	}
	run(t, sc, func(p *sim.Process) {
		u := newUser(t, p)
		u.do("sadd k a b c d e f g h")
		u.do("srandmember k 3")
		u.do("spop k 4")
		members := u.do("smembers k")
		sleepUntil(p, 2*time.Second)
		u.do("rename k l")
		u.do("rpush k x")
		sleepUntil(p, 5*time.Second)
		u.want("smembers k", members)
		u.want("keys *", "[k]")
	})
}

func TestLastMillisecond(t *testing.T) {
	run(t, plain(1), func(p *sim.Process) {
		u := newUser(t, p)
		for _, set := range []string{"set k 1 px 2", "set k 1 nx px 2"} { // a round trip takes 2 ms
			for _, c := range [][2]string{{"incr k", "2"}, {"append k x", "2"}, {"set k 2 keepttl get", "1"}} {
				u.do(set)
				u.want(c[0], c[1])
				u.want("pttl k", "-2")
			}
		}
	})
}

func TestFieldsExpire(t *testing.T) {
	sc := plain(1)
	sc.Nodes[0].Clock.Rate = halfAgain
	run(t, sc, func(p *sim.Process) {
		u := newUser(t, p)
		u.do("hset k a 1 b 2")
		u.do("hpexpire k 1400 fields 1 a")
		u.do("hpexpire k 2900 fields 1 b")
		sleepUntil(p, time.Second)
		u.want("hkeys k", "[b]")
		sleepUntil(p, 2*time.Second)
		u.want("exists k", "0")
	})
}

func TestOneKeyspaceWithTheLockOfTheProcess(t *testing.T) {
	run(t, plain(1), func(p *sim.Process) {
		u := newUser(t, p)
		if _, err := p.Lock().Acquire(p.Context(), "k", time.Second); err != nil {
			t.Error(err)
		}
		u.do("select 1")
		u.want("rpush k a", "1")
		u.do("select 0")
		u.want("type k", "string")
	})
}

func TestScanWhileDeleting(t *testing.T) {
	run(t, plain(1), func(p *sim.Process) {
		u := newUser(t, p)
		for i := range 25 {
			u.do(fmt.Sprintf("sadd k%d a", i))
		}
		u.do("mset k 1 other 1")
		for key := range u.client.ScanType(p.Context(), 0, "k*", 4, "set").Iterator().Vals(p.Context()) {
			u.want("del "+key, "1")
		}
		u.want("keys *", "[k other]")
	})
}

func TestSeedDecidesRandomReplies(t *testing.T) {
	adds := []string{"sadd s %d", "zadd z 1 %d", "hset h %d v", "xgroup create x %d 0 mkstream"}
	replies := func(seed uint64) (list []string) {
		sc := plain(1)
		sc.Seed = seed
		run(t, sc, func(p *sim.Process) {
			u := newUser(t, p)
			for i := range 12 {
				for _, add := range adds {
					u.do(fmt.Sprintf(add, i))
				}
			}
			for command := range strings.SplitSeq(`sunion s t;sinter s s;sdiff s t;srandmember s 5;spop s 5;
				randomkey;zrandmember z 5;hrandfield h 5;zunion 2 z s;xinfo groups x;eval return(math.random(1e9)) 0;
				eval return(tostring({})..cjson.encode(cjson.decode(ARGV[1]))) 0 {"d":1,"a":2,"c":3,"b":4}`, ";") {
				list = append(list, u.do(command))
			}
		})
		return list
	}
	first := fmt.Sprint(replies(1))
	for range 5 {
		if again := fmt.Sprint(replies(1)); again != first {
			t.Fatalf("%s\nand then\n%s", first, again)
		}
	}
	if fmt.Sprint(replies(2)) == first {
		t.Error("another seed picks the same")
	}
}

func TestCommandsWithoutExactCounterpart(t *testing.T) {
	run(t, plain(1), func(p *sim.Process) {
		u := newUser(t, p)
		u.do("geoadd g 0 0 near 0 1 far")
		u.want("geosearch g fromlonlat 0 0.1 byradius 50 km", "[near]")
		u.do("xgroup create x g $ mkstream")
		u.do("xadd x maxlen ~ 5 limit 9 * a 1")
		u.do("xadd x * a 2")
		u.do("xreadgroup group g c count 1 streams x >")
		if g := u.client.XInfoGroups(p.Context(), "x").Val(); len(g) != 1 || g[0].Pending != 1 || g[0].Lag != 1 {
			t.Errorf("groups: %+v", g)
		}
		if c := u.client.XInfoConsumers(p.Context(), "x", "g").Val(); len(c) != 1 || c[0].Idle != 4*time.Millisecond {
			t.Errorf("consumers: %+v", c)
		}
		if get := u.client.Command(p.Context()).Val()["get"]; get == nil || !get.ReadOnly || get.FirstKeyPos != 1 {
			t.Errorf("GET: %+v", get)
		}
		if info := u.client.InfoMap(p.Context()); len(info.Item("Server", "run_id")) != 40 {
			t.Error(info)
		}
	})
}

func TestVerdictFollowsALockInAHash(t *testing.T) {
	h, err := runner.Run(plain(1), simtest.InBubble(t), simtest.LockKeys("k"), sim.Do(func(p *sim.Process) {
		u := newUser(t, p)
		for range 2 {
			u.do("hincrby k me 1")
			u.do("pexpire k 1000")
			u.do("hincrby k me 1")
			time.Sleep(2 * time.Second)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	if v := invariants.Check(h); !v.OK() || len(v.Leases) != 2 {
		t.Errorf("%+v; %v", v.Leases, v.Err())
	}
}

// A key and a hash field expire at 2 s. At 5 s the server's clock steps back by 20 s.
func TestWhatAStepBackBringsBack(t *testing.T) {
	ahead := scenario.Fault{Kind: "step", On: "A", At: second, By: 10 * second}
	pauseFrom := func(at clock.Duration) scenario.Fault {
		return scenario.Fault{Kind: "pause", On: "A", At: at, For: 6*second - at}
	}
	for name, c := range map[string]struct {
		faults []scenario.Fault
		exists string
	}{
		"back alone":             {nil, "1"},
		"ahead and back":         {[]scenario.Fault{ahead}, "0"},
		"back and ahead":         {[]scenario.Fault{{Kind: "step", On: "A", At: 6 * second, By: second}}, "1"},
		"ahead after expiry":     {[]scenario.Fault{{Kind: "step", On: "A", At: 3 * second, By: second}}, "1"},
		"twice ahead":            {[]scenario.Fault{ahead, {Kind: "step", On: "A", At: 3 * second, By: second}}, "0"},
		"a client steps ahead":   {[]scenario.Fault{{Kind: "step", On: "c1", At: second, By: 1}}, "1"},
		"paused between steps":   {[]scenario.Fault{ahead, pauseFrom(2 * second)}, "0"},
		"paused over both steps": {[]scenario.Fault{ahead, pauseFrom(second)}, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			sc := plain(1)
			sc.Faults = append(c.faults, scenario.Fault{Kind: "step", On: "A", At: 5 * second, By: -20 * second})
			run(t, sc, func(p *sim.Process) {
				u := newUser(t, p)
				u.do("set short v ex 2")
				u.do("set long v ex 60")
				u.do("hset h short v long v")
				u.do("hexpire h 2 fields 1 short")
				u.do("hexpire h 60 fields 1 long")
				sleepUntil(p, 7*time.Second)
				u.want("exists short", c.exists)
				u.want("hexists h short", c.exists)
				u.want("exists long", "1")
				u.want("hexists h long", "1")
			})
		})
	}
}

// TTLs that are set after a step ahead run in full. So a step back brings their keys back, even under an old name.
func TestStepAheadSparesLaterKeys(t *testing.T) {
	sc := plain(1)
	sc.Faults = []scenario.Fault{
		{Kind: "step", On: "A", At: second, By: second},
		{Kind: "step", On: "A", At: 6 * second, By: -20 * second},
	}
	run(t, sc, func(p *sim.Process) {
		u := newUser(t, p)
		set := func(name string) {
			u.do("set " + name + " v ex 3")
			u.do("hset h " + name + " v")
			u.do("hexpire h 3 fields 1 " + name)
		}
		set("old")
		set("again")
		sleepUntil(p, 1500*time.Millisecond)
		set("again")
		set("new")
		sleepUntil(p, 7*time.Second)
		u.want("exists old", "0")
		u.want("hexists h old", "0")
		u.want("exists again new", "2")
		u.want("hexists h again", "1")
		u.want("hexists h new", "1")
	})
}
