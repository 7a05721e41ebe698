// Package serving runs a Protocol on a simulated server: it has the servers' ends of connections.
package serving

import (
	"time"

	"driftlock/internal/model/rules"
	"driftlock/redlock"
	"driftlock/sim/cluster"
	"driftlock/sim/history"
	"driftlock/sim/internal/endpoint"
	"driftlock/sim/machine"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/world"
)

// A Host is the machine of one server, as its protocol sees it. It implements endpoint.Host.
type Host struct {
	w           *world.World
	at          int // the server's number
	server      *cluster.Server
	store       *node.Store
	newProtocol func() Protocol
	protocol    Protocol
	started     int64           // when protocol was made, in true time
	locks       map[string]bool // the keys that are locks
	setBy       map[string]int  // the client that has set each key
	used        map[ownValue]bool
}

// An ownValue is a value that a client has given to a key.
type ownValue struct {
	client     int
	key, value string
}

// NewHost starts a protocol on a server, and a new one after each crash.
func NewHost(w *world.World, at int, newProtocol func() Protocol) *Host {
	return &Host{
		w: w, at: at, server: w.Servers[at], store: w.Servers[at].Store, newProtocol: newProtocol, protocol: newProtocol(),
		locks: map[string]bool{}, setBy: map[string]int{}, used: map[ownValue]bool{},
	}
}

// Split returns the whole requests at the beginning of b. Unlike the other methods, it is for the goroutines of
// clients.
func (h *Host) Split(b []byte) (m endpoint.Message) {
	if parser, ok := h.protocol.(endpoint.Parser); ok {
		return parser.Parse(b)
	}
	m.Length, m.Setup, m.Text = h.protocol.Split(b)
	return m
}

// Accept serves a stream that a process has opened.
func (h *Host) Accept(p *world.Process, stream *cluster.Stream) *Peer {
	c := &Peer{host: h, p: p, stream: stream}
	stream.Serve, stream.Closed = c.serve, c.Closed
	return c
}

func (h *Host) Now() int64             { return h.w.Now }
func (h *Host) Wall() int64            { return h.server.Wall.At(h.w.Now) }
func (h *Host) Seed() uint64           { return h.w.Scenario.Seed<<8 ^ uint64(h.at) }
func (h *Host) Store() *node.Store     { return h.store }
func (h *Host) Refusal() string        { return h.server.Refusal(h.w.Now) }
func (h *Host) IsLock(key string) bool { return h.locks[key] || h.w.Rules().IsLockKey(key) }

func (h *Host) Unsimulated(name string) {
	h.w.Note(&history.Event{
		Kind: history.Noted, Op: node.OpCommand, Client: -1, Node: int16(h.at), Proc: -1,
		Note: h.w.History.Number("not simulated: " + name),
	})
	NoteGap(&h.w.History, history.Unsimulated, name)
}

// NoteGap says that the last event of a history tells of something that the simulator lacks.
func NoteGap(h *history.History, kind history.GapKind, name string) {
	if !h.Closed {
		h.Gaps = append(h.Gaps, history.Gap{Step: h.Len(), Kind: kind, Name: name})
	}
}

func (h *Host) Booted() (at int64) {
	for _, down := range h.server.Down {
		if down.To <= h.w.Now {
			at = max(at, down.To)
		}
	}
	return at
}

func (h *Host) At(wall int64, f func()) {
	at := machine.Past(h.server.Paused, h.server.Wall.Reach(h.w.Now, wall))
	if at < h.crash() {
		h.w.Schedule(at, f)
	}
}

// crash returns when a crash ends the current protocol, or scenario.Never.
func (h *Host) crash() int64 { return h.server.Crashes(h.started, scenario.Never) }

// A Peer is the server's end of a connection. It implements endpoint.Conn.
type Peer struct {
	host        *Host
	p           *world.Process // that has dialled
	stream      *cluster.Stream
	nth         uint32          // of the latest message
	done        []history.Event // what has happened to locks since the latest answer
	unanswered  []int           // the numbers in the history of the calls that were sent; -1: it is not there
	onClose     func()
	open        bool
	expectsPush bool
}

// serve makes the server execute a message.
func (c *Peer) serve(_ int, nth uint32, data []byte) (answer []byte, done []history.Event) {
	h := c.host
	if h.crash() < h.Now() {
		h.protocol, h.started = h.newProtocol(), h.Now() // it has forgotten everything
	}
	if data == nil {
		c.open = true
		return nil, nil
	}
	c.nth = nth
	answer = h.protocol.Serve(&Keys{peer: c}, data)
	done, c.done = c.done, nil
	return answer, done
}

// Sent records the calls of a message that the client has just sent, unless they only prepare the connection.
func (c *Peer) Sent(m endpoint.Message) {
	w := c.host.w
	first := len(w.History.Calls)
	if !m.Setup {
		w.Called(c.p, m.Calls...)
	}
	for i := range m.Calls {
		if first+i < len(w.History.Calls) {
			c.unanswered = append(c.unanswered, first+i)
		} else {
			c.unanswered = append(c.unanswered, -1)
		}
	}
}

func (c *Peer) Replied(result history.Result, text string) {
	if len(c.unanswered) == 0 {
		return
	}
	if n := c.unanswered[0]; n >= 0 {
		call := &c.host.w.History.Calls[n]
		call.Result, call.Reply = result, text
	}
	c.unanswered = c.unanswered[1:]
}

// Closed is called when the server learns that the client has closed the connection.
func (c *Peer) Closed() {
	if c.open && c.onClose != nil {
		c.onClose()
	}
	c.open = false
}

func (c *Peer) Host() endpoint.Host { return c.host }
func (c *Peer) OnClose(f func())    { c.onClose = f }
func (c *Peer) Hangup()             { c.hangupAt(c.host.Now()) }

func (c *Peer) Push(data []byte, text string) {
	c.stream.Push(data, c.done, text)
	c.done = nil
}

func (c *Peer) ExpectPush() {
	if c.expectsPush {
		return
	}
	c.expectsPush = true
	at := c.host.crash()
	if !machine.Within(c.host.server.Refusing, at) {
		at = c.host.server.Serves(at) // the whole machine is down; once back, it refuses TCP's keepalive probe
	}
	c.hangupAt(at)
}

func (c *Peer) hangupAt(at int64) {
	c.host.w.Schedule(at, func() {
		if c.open {
			c.open = false
			c.stream.Hangup()
		}
	})
}

func (c *Peer) Mine(key string) bool {
	by, ok := c.host.setBy[key]
	client, _ := c.host.w.Of(c.p)
	return ok && by == client.ID
}

// Owns takes a client that knows the value for the owner, because a token may be handed to another. But if the client
// has itself set the key to that value before, the value tells no holders apart.
func (c *Peer) Owns(key, value string, knows bool) bool {
	client, _ := c.host.w.Of(c.p)
	reused := rules.UniqueValues.In(&c.host.w.Scenario) && c.host.used[ownValue{client.ID, key, value}]
	return c.Mine(key) || knows && !reused
}

func (c *Peer) Do(req *redlock.Request) (reply redlock.Reply) {
	h, w := c.host, c.host.w
	client, process := w.Of(c.p)
	h.server.Facing(client.ID)
	e := w.Execute(h.at, req, w.History.Number(req.Key), w.History.Number(req.Owner), &reply)
	if req.Op == redlock.OpAcquire {
		h.locks[req.Key] = true
		w.AskedItself(c.p, req, time.Duration(w.Scenario.Lock.GiveUp))
	}
	if h.IsLock(req.Key) {
		e.Client, e.Proc, e.Nth = int16(client.ID), int16(process), c.nth
		if req.Op == redlock.OpRelease && req.TTL == endpoint.Lapsed {
			e.Note = w.History.Number("its time of expiry is in the past")
		}
		w.Note(&e)
		c.done = append(c.done, e)
	}
	if reply.Status == redlock.Done && node.Acquires(req.Op) {
		h.setBy[req.Key] = client.ID
		h.used[ownValue{client.ID, req.Key, req.Owner}] = true
	}
	return reply
}
