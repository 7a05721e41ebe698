// Package serving runs Redis on a simulated server: it has the server's ends of connections.
package serving

import (
	"time"

	"driftlock/internal/goredis"
	"driftlock/internal/lock/protocol"
	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/redis/server"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// A Machine is what one server runs on, as its Redis sees it. It implements endpoint.Machine.
type Machine struct {
	w          *world.World
	at         int // the server's number
	server     *cluster.Server
	store      *node.Store
	redis      *server.Server  // a crash replaces it
	started    int64           // when redis was made, in true time
	locks      map[string]bool // the keys that are locks
	setBy      map[string]int  // the client that has set each key
	used       map[ownValue]bool
	lastSetter map[string]string // as setBy, but also of keys that are no locks; only in a run for a report
}

// An ownValue is a value that a client has given to a key.
type ownValue struct {
	client     int
	key, value string
}

// NewMachine starts Redis on the store of a server, and a new one after each crash. It also silences the log of go-redis.
func NewMachine(w *world.World, at int, store *node.Store) *Machine {
	goredis.DiscardLog()
	return &Machine{
		w: w, at: at, server: w.Servers[at], store: store, redis: new(server.Server),
		locks: map[string]bool{}, setBy: map[string]int{}, used: map[ownValue]bool{},
	}
}

// AcceptDirect serves a client without the network: see [Peer.Execute]. Receive gets what the server pushes.
func (m *Machine) AcceptDirect(p *world.Process, receive func(data []byte)) *Peer {
	return &Peer{machine: m, p: p, stream: direct(receive)}
}

// A stream leads from a server to a client.
type stream interface {
	Push(data []byte, done []history.Event, text string)
	Hangup()
}

type direct func(data []byte)

func (receive direct) Push(data []byte, _ []history.Event, _ string) { receive(data) }
func (direct) Hangup()                                               {}

// Accept serves a stream that a process has opened.
func (m *Machine) Accept(p *world.Process, stream *cluster.Stream) *Peer {
	c := &Peer{machine: m, p: p, stream: stream}
	stream.Serve, stream.Closed = c.serve, c.Closed
	return c
}

func (m *Machine) Now() int64             { return m.w.Now }
func (m *Machine) Wall() int64            { return m.server.Wall.At(m.w.Now) }
func (m *Machine) Seed() uint64           { return m.w.Scenario.Seed<<8 ^ uint64(m.at) }
func (m *Machine) Store() *node.Store     { return m.store }
func (m *Machine) Refusal() string        { return string(m.server.Refusal(m.w.Now)) }
func (m *Machine) IsLock(key string) bool { return m.locks[key] || m.w.Rules().IsLockKey(key) }

// NoteChange implements endpoint.Machine.
func (m *Machine) NoteChange(name string) {
	h := &m.w.History
	if !m.w.Rules().IsInspected() || h.Closed || m.store != m.server.Store {
		return
	}
	change := history.KeyChange{Step: h.Len(), At: m.w.Now, Node: m.at, Key: name}
	if value, expires, ok := m.store.Holder(m.Wall(), name); ok {
		change.Content, change.Expires = endpoint.Content(value), expires
	}
	h.KeyChanges = append(h.KeyChanges, change)
}

// FollowIfRedlock implements endpoint.Machine.
func (m *Machine) FollowIfRedlock(key, owner string) {
	if _, isOwner := m.w.Rules().Output.RedlockOwners.Load(owner); isOwner {
		m.locks[key] = true
	}
}

// Number implements endpoint.Machine.
func (m *Machine) Number() int { return m.at }

// Cluster implements endpoint.Machine.
func (m *Machine) Cluster() []int {
	_, servers := m.w.Scenario.Machines()
	members, err := topology.Members(m.w.Rules().Clusters, servers, m.at)
	if err != nil {
		m.w.Rules().Misused("simtest.RedisCluster: " + err.Error())
	}
	return members
}

func (m *Machine) Unsimulated(name string) {
	m.w.Note(&history.Event{
		Kind: history.Noted, Op: lockop.OpCommand, Client: -1, Node: int16(m.at), Proc: -1,
		Note: m.w.History.Number("not simulated: " + name),
	})
	NoteGap(&m.w.History, history.Unsimulated, name)
}

// NoteGap says that the last event of a history tells of something that the simulator lacks.
func NoteGap(h *history.History, kind history.GapKind, name string) {
	if !h.Closed {
		h.Gaps = append(h.Gaps, history.Gap{Step: h.Len(), Kind: kind, Name: name})
	}
}

// Epoch implements endpoint.Machine.
func (m *Machine) Epoch() int64 { return arith.Epoch(m.w.Scenario.Date) }

// Life implements endpoint.Machine.
func (m *Machine) Life() protocol.Life { return *m.w.Life(m.at) }

func (m *Machine) At(wall int64, f func()) {
	at := m.server.Paused.Skip(m.server.Wall.Reach(m.w.Now, wall))
	if at < m.crash() {
		m.w.Schedule(at, f)
	}
}

// crash returns when a crash ends the current protocol, or scenario.Never.
func (m *Machine) crash() int64 { return m.server.FirstCrash(m.started, scenario.Never) }

// A Peer is the server's end of a connection. It implements endpoint.Conn.
type Peer struct {
	machine     *Machine
	p           *world.Process // that has dialled
	stream      stream
	nth         uint32          // of the latest message
	done        []history.Event // what has happened to locks since the latest answer
	unanswered  []int           // the numbers in the history of the calls that were sent; -1: it is not there
	unread      []int           // those of the last message, of which the client may yet read the replies
	timedOut    bool            // the client has stopped waiting for those
	onClose     func()
	open        bool
	expectsPush bool
}

// serve makes the server execute a message.
func (c *Peer) serve(_ int, nth uint32, data []byte) (answer []byte, done []history.Event) {
	m := c.machine
	if m.crash() < m.Now() {
		m.redis = new(server.Server) // it has forgotten everything
		m.started = m.Now()
	}
	if data == nil {
		c.open = true
		return nil, nil
	}
	c.nth = nth
	answer = m.redis.Serve(c, data)
	done, c.done = c.done, nil
	return answer, done
}

// Execute makes the server execute whole requests now, and returns the replies that are ready.
func (c *Peer) Execute(data []byte) []byte {
	answer, _ := c.serve(c.machine.at, 0, data)
	return answer
}

// tooLate follows a reply in the trace.
const tooLate = " (never read: the client timed out)"

// TimedOut notes that the client has given up waiting at a true time. The replies to its last message may still be on their way.
func (c *Peer) TimedOut(at int64) {
	if client, _ := c.machine.w.Of(c.p); c.timedOut || c.expectsPush || client.Dead { // a crashed program only unwinds
		return
	}
	c.timedOut = true
	for _, n := range c.unread {
		c.machine.w.Rules().Output.Notes.GiveUp(n, at)
		if call := &c.machine.w.History.Calls[n]; call.Reply != "" {
			call.Reply += tooLate
		}
	}
}

// ReadFailed notes for a report that the client has got an error in place of the replies to its last message.
func (c *Peer) ReadFailed(err error, at int64) {
	h := &c.machine.w.History
	if c.expectsPush || h.Closed {
		return
	}
	for _, n := range c.unread {
		h.Calls[n].Trip.Fail(err, callinfo.Instant{Step: h.Len(), At: at})
	}
}

// Sent records the calls of a message that the client has just sent, unless they only prepare the connection.
func (c *Peer) Sent(m endpoint.Message) {
	w := c.machine.w
	first := len(w.History.Calls)
	if !m.Setup {
		w.Called(c.p, m.Calls...)
	}
	c.unread, c.timedOut = c.unread[:0], false
	for i := range m.Calls {
		if first+i < len(w.History.Calls) {
			c.unread = append(c.unread, first+i)
			c.unanswered = append(c.unanswered, first+i)
		} else {
			c.unanswered = append(c.unanswered, -1)
		}
	}
}

// note changes the oldest call that has no reply, if the history has that.
func (c *Peer) note(change func(*history.Call)) {
	if len(c.unanswered) > 0 && c.unanswered[0] >= 0 {
		change(&c.machine.w.History.Calls[c.unanswered[0]])
	}
}

func (c *Peer) Wrote()        { c.note(func(call *history.Call) { call.Trip.Wrote = true }) }
func (c *Peer) LacksCluster() { c.note(func(call *history.Call) { call.Trip.LacksCluster = true }) }

func (c *Peer) Uses(key string, writes bool) {
	c.note(func(call *history.Call) { call.Access.Use(key, writes) })
}

func (c *Peer) Replied(result history.Result, text string) {
	if len(c.unanswered) == 0 {
		return
	}
	if n := c.unanswered[0]; n >= 0 {
		call := &c.machine.w.History.Calls[n]
		call.Result, call.Reply = result, text
		if c.timedOut {
			call.Reply += tooLate
		}
	}
	c.unanswered = c.unanswered[1:]
}

// Refused is Replied for an error of a user's fake. That is often an ordinary answer, such as "the lease is taken".
func (c *Peer) Refused(text string) {
	c.note(func(call *history.Call) { call.Trip.IsRefused = true })
	c.Replied(history.Nothing, text)
}

// Closed is called when the server learns that the client has closed the connection.
func (c *Peer) Closed() {
	if c.open && c.onClose != nil {
		c.onClose()
	}
	c.open = false
}

func (c *Peer) Machine() endpoint.Machine { return c.machine }
func (c *Peer) OnClose(f func())          { c.onClose = f }
func (c *Peer) Hangup()                   { c.hangupAt(c.machine.Now()) }

func (c *Peer) Push(data []byte, text string) {
	c.stream.Push(data, c.done, text)
	c.done = nil
}

func (c *Peer) ExpectPush() {
	if c.expectsPush {
		return
	}
	c.expectsPush = true
	at := c.machine.crash()
	if !c.machine.server.Refusing.Contains(at) {
		at = c.machine.server.Recovery(at) // the whole machine is down; once back, it refuses TCP's keepalive probe
	}
	c.hangupAt(at)
}

func (c *Peer) hangupAt(at int64) {
	c.machine.w.Schedule(at, func() {
		if c.open {
			c.open = false
			c.stream.Hangup()
		}
	})
}

func (c *Peer) Renewed(key string, ttl time.Duration) {
	w := c.machine.w
	client, _ := w.Of(c.p)
	w.Rules().Output.Notes.AddRenewal(notes.Renewal{Client: client.ID, At: w.Now, Key: key, TTL: ttl})
}

func (c *Peer) Limited(ttl time.Duration) { c.machine.w.Rules().Output.Notes.AddLateTTL(ttl) }

func (c *Peer) Mine(key string) bool {
	by, ok := c.machine.setBy[key]
	client, _ := c.machine.w.Of(c.p)
	return ok && by == client.ID
}

// Owns takes a client that knows the value for the owner, because a token may be handed to another. But if the client
// has itself set the key to that value before, the value tells no holders apart.
func (c *Peer) Owns(key, value string, knows bool) bool {
	client, _ := c.machine.w.Of(c.p)
	// In a service, a client that stores the same value as another client doesn't own the other's key.
	reused := rules.IsService(&c.machine.w.Scenario) && c.machine.used[ownValue{client.ID, key, value}]
	return c.Mine(key) || knows && !reused
}

func (c *Peer) Do(req *redlock.Request) (reply redlock.Reply) {
	m, w := c.machine, c.machine.w
	client, process := w.Of(c.p)
	m.server.Store = m.store // in the negative control, each client has its own
	e := w.Execute(m.at, req, w.History.Number(req.Key), w.History.Number(req.Owner), &reply)
	if req.Op == redlock.OpAcquire {
		m.locks[req.Key] = true
		w.AskedItself(c.p, req, time.Duration(w.Scenario.Lock.GiveUp))
	}
	if m.IsLock(req.Key) {
		e.Client, e.Proc, e.Nth = int16(client.ID), int16(process), c.nth
		if req.Op == redlock.OpRelease && req.TTL == endpoint.Lapsed {
			e.Note = w.History.Number("its time of expiry is in the past")
		}
		w.Note(&e)
		c.done = append(c.done, e)
	}
	if reply.Status == redlock.Done && lockop.Acquires(req.Op) {
		m.setBy[req.Key] = client.ID
		m.used[ownValue{client.ID, req.Key, req.Owner}] = true
	}
	return reply
}
