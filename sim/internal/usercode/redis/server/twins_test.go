package server

import (
	"bufio"
	"bytes"
	"fmt"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/lock/protocol"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/resp"
	"driftlock/sim/node"
)

var shared testservers.Shared

func TestMain(m *testing.M) {
	code := m.Run()
	shared.Stop()
	os.Exit(code)
}

// A stillMachine has no network, and its clock stands still. Package simredis has the tests with both.
type stillMachine struct {
	server  Server
	store   *node.Store
	wall    int64
	lacked  []string
	members []int
}

func newStillMachine() *stillMachine {
	return &stillMachine{store: node.New(node.Config{}), wall: int64(time.Since(time.Unix(946684800, 0)))}
}

func (h *stillMachine) Now() int64              { return 0 }
func (h *stillMachine) Epoch() int64            { return arith.UsualDate.UnixNano() }
func (h *stillMachine) Number() int             { return 0 }
func (h *stillMachine) Cluster() []int          { return h.members }
func (h *stillMachine) Life() protocol.Life     { return protocol.Life{ID: strings.Repeat("1", 40)} }
func (h *stillMachine) Wall() int64             { return h.wall }
func (h *stillMachine) Seed() uint64            { return 1 }
func (h *stillMachine) Store() *node.Store      { return h.store }
func (h *stillMachine) IsLock(key string) bool  { return strings.HasSuffix(key, "1") } // so that both ways are tried
func (h *stillMachine) NoteChange(string)       {}
func (h *stillMachine) At(int64, func())        {}
func (h *stillMachine) Unsimulated(name string) { h.lacked = append(h.lacked, name) }

func (h *stillMachine) FollowIfRedlock(key, owner string) {}

type stillConn struct {
	machine  *stillMachine
	received bytes.Buffer
}

func (c *stillConn) Machine() endpoint.Machine      { return c.machine }
func (c *stillConn) Owns(_, _ string, _ bool) bool  { return true }
func (c *stillConn) Wrote()                         {}
func (c *stillConn) LacksCluster()                  {}
func (c *stillConn) Uses(string, bool)              {}
func (c *stillConn) Replied(history.Result, string) {}
func (*stillMachine) Refusal() string               { return "" }
func (c *stillConn) Push(data []byte, _ string)     { c.received.Write(data) }
func (c *stillConn) ExpectPush()                    {}
func (c *stillConn) Hangup()                        {}
func (c *stillConn) OnClose(func())                 {}

func (c *stillConn) Do(req *redlock.Request) (reply redlock.Reply) {
	c.machine.store.Do(0, c.machine.wall, req, &reply)
	return reply
}

func (c *stillConn) send(args ...string) {
	c.received.Write(c.machine.server.Serve(c, resp.Bulks(args...).AppendTo(nil, 2)))
}

func (c *stillConn) replies() (list []resp.Value) {
	r := bufio.NewReaderSize(&c.received, 64)
	for {
		reply, err := resp.Read(r)
		if err != nil {
			return list
		}
		list = append(list, reply)
	}
}

type failer interface{ Fatalf(string, ...any) }

type realConn struct {
	net.Conn
	t failer
	r *bufio.Reader
}

func dialReal(t failer, addr string) *realConn {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return &realConn{Conn: c, t: t, r: bufio.NewReader(c)}
}

func (c *realConn) send(args ...string) {
	c.SetDeadline(time.Now().Add(patience))
	if _, err := c.Write(resp.Bulks(args...).AppendTo(nil, 2)); err != nil {
		c.t.Fatalf("%q: %v", args, err)
	}
}

// patience is how long a real server may take on a busy machine.
const patience = 30 * time.Second

func (c *realConn) read() resp.Value {
	reply, err := resp.Read(c.r)
	if err != nil {
		c.t.Fatalf("the real server: %v", err)
	}
	return reply
}

func (c *realConn) do(args ...string) resp.Value {
	c.send(args...)
	return c.read()
}

// twins are an empty simulated and an empty real server, with the same connections to both.
type twins struct {
	t       failer
	machine *stillMachine
	admin   *realConn
	ours    []*stillConn
	real    []*realConn
	ids     []string // of the real connections
	log     []string

	// A random command often has two mistakes, one of them among commonErrors. A server may report either.
	eitherError bool
}

var commonErrors = []resp.Value{errWrongType, errInteger, errStreamID}

func newTwins(t failer, addr string, versions ...string) *twins {
	tw := &twins{t: t, machine: newStillMachine()}
	tw.admin = dialReal(tw, addr)
	tw.admin.do("client", "kill", "skipme", "yes")
	tw.admin.do("flushall")
	if docOf(tw.admin.do("hello")).text("mode") == "cluster" {
		tw.machine.members = []int{0}
	}
	for _, version := range versions {
		ours, real := &stillConn{machine: tw.machine}, dialReal(tw, addr)
		ours.send("hello", version)
		ours.replies()
		tw.ids = append(tw.ids, docOf(real.do("hello", version)).text("id"))
		tw.ours, tw.real = append(tw.ours, ours), append(tw.real, real)
	}
	return tw
}

func (tw *twins) Fatalf(format string, args ...any) {
	tw.t.Fatalf("%s\n%s", strings.Join(tw.log, "\n"), fmt.Sprintf(format, args...))
}

func (tw *twins) close() {
	for _, c := range append(tw.real, tw.admin) {
		c.Close()
	}
}

func (tw *twins) session(conn int) *session { return tw.machine.server.sessions[tw.ours[conn]] }

// do sends a command to both servers, unless ours names it as not simulated, and compares what all connections get.
func (tw *twins) do(conn int, args ...string) {
	tw.log = append(tw.log, fmt.Sprintf("%d: %q", conn, args))
	tw.machine.lacked = nil
	tw.ours[conn].send(args...)
	for _, name := range tw.machine.lacked {
		if !slices.Contains(lacking, name) {
			tw.Fatalf("%s is not simulated, and not listed", name)
		}
	}
	if len(tw.machine.lacked) > 0 {
		tw.ours[conn].replies()
		return
	}
	tw.real[conn].send(args...)
	for i, ours := range tw.ours {
		for _, got := range ours.replies() {
			want := tw.real[i].read()
			if !tw.same(args[0], defined(args[0], got), defined(args[0], want)) {
				tw.Fatalf("%d got %q, want %q", i, got.AppendTo(nil, 3), want.AppendTo(nil, 3))
			}
		}
	}
	if tw.session(conn).wait != nil {
		tw.awaitBlocked()
	}
}

func (tw *twins) awaitBlocked() {
	want := fmt.Sprintf("\nblocked_clients:%d\r", len(tw.machine.server.blocked))
	for start := time.Now(); !strings.Contains(resp.Text(tw.admin.do("info", "clients")), want); {
		if time.Since(start) > patience {
			tw.Fatalf("only the simulated server blocks")
		}
		time.Sleep(time.Millisecond)
	}
}

// timeOut ends the wait of a connection on both servers.
func (tw *twins) timeOut(conn int) {
	tw.session(conn).unblock(resp.NullArray{})
	tw.admin.do("client", "unblock", tw.ids[conn])
	tw.do(conn, "ping")
}

func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// defined sorts a reply whose order Redis does not define, and clears idle times.
func defined(command string, reply resp.Value) resp.Value {
	for _, item := range resp.Items(reply) {
		if entry := resp.Items(item); command == "xpending" && len(entry) == 4 {
			entry[2] = resp.Int(0)
		}
	}
	items, width := resp.Items(reply), 1
	if isOneOf(command, "hscan sscan") && len(items) == 2 {
		items = resp.Items(items[1])
	} else if command == "hgetall" {
		width = 2
	} else if !isOneOf(command, "keys hkeys hvals smembers sunion sinter sdiff spop") {
		return reply
	}
	copy(items, slices.Concat(slices.SortedFunc(slices.Chunk(items, width), func(a, b []resp.Value) int {
		return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})...))
	return reply
}

func (tw *twins) same(command string, got, want resp.Value) bool {
	switch {
	case fmt.Sprintf("%T", got) != fmt.Sprintf("%T", want):
		return false
	case resp.Items(got) != nil:
		return slices.EqualFunc(resp.Items(got), resp.Items(want), func(a, b resp.Value) bool {
			return tw.same(command, a, b)
		})
	case got == want, isOneOf(command, "randomkey srandmember hrandfield zrandmember") && !resp.IsError(got):
		return true
	case resp.IsError(got):
		return tw.eitherError && (slices.Contains(commonErrors, got) || slices.Contains(commonErrors, want))
	}
	a, b := float(resp.Text(got)), float(resp.Text(want))
	switch {
	case isOneOf(command, "pttl pexpiretime hpttl hpexpiretime"): // the real clock runs
		return min(a, b) > 0 && math.Abs(a-b) < 60_000
	case isOneOf(command, "ttl expiretime httl hexpiretime"):
		return min(a, b) > 0 && math.Abs(a-b) < 60
	case strings.Contains(command, "z"): // versions differ in how they write -0 and large scores
		return a == b && isFloat(resp.Text(got)) && isFloat(resp.Text(want)) && (a == 0 || math.Abs(a) > 1e14)
	}
	return false
}

func (*stillConn) Renewed(string, time.Duration) {}
func (*stillConn) Limited(time.Duration)         {}
