package bubble

import (
	"time"

	"driftlock/internal/endpoint"
	"driftlock/internal/unsimulated"
	"driftlock/redlock"
	"driftlock/sim/cluster"
	"driftlock/sim/history"
	simmachine "driftlock/sim/machine"
	simnode "driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/world"
)

// A host is the machine of one server, as its protocol sees it. It implements endpoint.Host.
type host struct {
	w           *world.World
	at          int // the server's number
	server      *cluster.Server
	newProtocol func() Protocol
	protocol    Protocol
	started     int64           // when protocol was made, in true time
	locks       map[string]bool // the keys that are locks
	setBy       map[string]int  // the client that has set each key
}

func newHost(w *world.World, at int, newProtocol func() Protocol) *host {
	return &host{
		w: w, at: at, server: w.Servers[at], newProtocol: newProtocol, protocol: newProtocol(),
		locks: map[string]bool{}, setBy: map[string]int{},
	}
}

func (h *host) Now() int64              { return h.w.Now }
func (h *host) Wall() int64             { return h.server.Wall.At(h.w.Now) }
func (h *host) Seed() uint64            { return h.w.Scenario.Seed<<8 ^ uint64(h.at) }
func (h *host) Store() *simnode.Store   { return h.server.Store }
func (h *host) IsLock(key string) bool  { return h.locks[key] }
func (h *host) Unsimulated(name string) { h.w.Note(unsimulated.Event(&h.w.History, h.at, name)) }

func (h *host) At(wall int64, f func()) {
	at := simmachine.Past(h.server.Paused, h.server.Wall.Reach(h.w.Now, wall))
	if at < h.crash() {
		h.w.Schedule(at, f)
	}
}

// crash returns when a crash ends the current protocol, or scenario.Never.
func (h *host) crash() int64 { return h.server.Crashes(h.started, scenario.Never) }

// A peer is the server's end of a connection. It implements endpoint.Conn.
type peer struct {
	host        *host
	p           *world.Process // that has dialled
	stream      *cluster.Stream
	nth         uint32          // of the latest message
	done        []history.Event // what has happened to locks since the latest answer
	onClose     func()
	open        bool
	expectsPush bool
}

// serve makes the server execute a message.
func (c *peer) serve(_ int, nth uint32, data []byte) (answer []byte, done []history.Event) {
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

// closed is called when the server learns that the client has closed the connection.
func (c *peer) closed() {
	if c.open && c.onClose != nil {
		c.onClose()
	}
	c.open = false
}

func (c *peer) Host() endpoint.Host { return c.host }
func (c *peer) OnClose(f func())    { c.onClose = f }
func (c *peer) Hangup()             { c.hangupAt(c.host.Now()) }

func (c *peer) Push(data []byte, text string) {
	c.stream.Push(data, c.done, text)
	c.done = nil
}

func (c *peer) ExpectPush() {
	if c.expectsPush {
		return
	}
	c.expectsPush = true
	at := c.host.crash()
	if !simmachine.Within(c.host.server.Refusing, at) {
		at = c.host.server.Serves(at) // the whole machine is down; once back, it refuses TCP's keepalive probe
	}
	c.hangupAt(at)
}

func (c *peer) hangupAt(at int64) {
	c.host.w.Schedule(at, func() {
		if c.open {
			c.open = false
			c.stream.Hangup()
		}
	})
}

func (c *peer) Mine(key string) bool {
	by, ok := c.host.setBy[key]
	client, _ := c.host.w.Of(c.p)
	return ok && by == client.ID
}

func (c *peer) Do(req *redlock.Request) (reply redlock.Reply) {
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
	if reply.Status == redlock.Done && simnode.Acquires(req.Op) {
		h.setBy[req.Key] = client.ID
	}
	return reply
}
