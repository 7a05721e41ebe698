// Package serving runs a Protocol on a simulated server: it has the servers' ends of connections.
package serving

import (
	"time"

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
	newProtocol func() Protocol
	protocol    Protocol
	started     int64           // when protocol was made, in true time
	locks       map[string]bool // the keys that are locks
	setBy       map[string]int  // the client that has set each key
}

// NewHost starts a protocol on a server, and a new one after each crash.
func NewHost(w *world.World, at int, newProtocol func() Protocol) *Host {
	return &Host{
		w: w, at: at, server: w.Servers[at], newProtocol: newProtocol, protocol: newProtocol(),
		locks: map[string]bool{}, setBy: map[string]int{},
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
	stream.Serve = c.serve
	return c
}

func (h *Host) Now() int64             { return h.w.Now }
func (h *Host) Wall() int64            { return h.server.Wall.At(h.w.Now) }
func (h *Host) Seed() uint64           { return h.w.Scenario.Seed<<8 ^ uint64(h.at) }
func (h *Host) Store() *node.Store     { return h.server.Store }
func (h *Host) IsLock(key string) bool { return h.locks[key] || h.w.Rules().IsLockKey(key) }

func (h *Host) Unsimulated(name string) {
	h.w.Note(&history.Event{
		Kind: history.Noted, Op: node.OpCommand, Client: -1, Node: int16(h.at), Proc: -1,
		Note: h.w.History.Number("not simulated: " + name),
	})
	h.w.History.AddGap(history.Unsimulated, name)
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

func (c *Peer) Do(req *redlock.Request) (reply redlock.Reply) {
	h, w := c.host, c.host.w
	client, process := w.Of(c.p)
	e := w.Execute(h.at, req, w.History.Number(req.Key), w.History.Number(req.Owner), &reply)
	if req.Op == redlock.OpAcquire {
		h.locks[req.Key] = true
		w.AskedItself(c.p, req, time.Duration(w.Scenario.Lock.GiveUp))
	}
	if h.IsLock(req.Key) {
		e.Client, e.Proc, e.Nth = int16(client.ID), int16(process), c.nth
		w.Note(&e)
		c.done = append(c.done, e)
	}
	if reply.Status == redlock.Done && node.Acquires(req.Op) {
		h.setBy[req.Key] = client.ID
	}
	return reply
}
