package bubble

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/redis/serving"
	"driftlock/sim/internal/usercode/tcp"
	simnode "driftlock/sim/node"
)

// connections has the servers of one run, and the connections to them.
type connections struct {
	machines map[*simnode.Store]*serving.Machine // one for each server, or for each server and client if they are kept apart
	all      []*conn
}

// newConnections starts the protocol of each server. Those for single clients start when they are needed.
func newConnections(d *core) *connections {
	cs := &connections{machines: map[*simnode.Store]*serving.Machine{}}
	for i := range d.w.Scenario.Nodes {
		cs.machines[d.w.Servers[i].Store] = serving.NewMachine(d.w, i, d.w.Servers[i].Store)
	}
	return cs
}

// serverMachine returns the machine of a server, as a client sees it.
func (d *core) serverMachine(server int, c *cluster.Client) *serving.Machine {
	at := d.w.Scenario.Server(server)
	store := d.w.Servers[at].Facing(c.ID).Store
	if d.conns.machines[store] == nil {
		d.conns.machines[store] = serving.NewMachine(d.w, at, store)
	}
	return d.conns.machines[store]
}

// close closes the servers' ends, so that no goroutine goes on waiting for an answer.
func (cs *connections) close() {
	for _, c := range cs.all {
		c.receive(nil, true)
	}
}

// A conn is the client's end of a connection to a server.
type conn struct {
	d         *core
	p         *world.Process
	name      string // of the server
	at        int    // the server's number
	machine   *serving.Machine
	peer      *serving.Peer
	stream    *cluster.Stream
	connected chan bool     // gets the result of the dial
	setup     []byte        // the requests that have prepared it
	ofChecks  *serving.Peer // see redis_checks.go

	isToSentinel bool        // it was dialled with the port of the sentinel
	bound        net.TCPAddr // the LocalAddr of its dialer, or zero

	mu              sync.Mutex     // guards the rest; never held while waiting
	out             []byte         // the beginning of a request
	in              bytes.Buffer   // what has arrived and is unread
	changed         chan struct{}  // closed to wake the readers; nil if none waits
	used            bool           // something has been written
	awaitsReply     bool           // nothing has been read since the last request
	foreign         string         // its protocol, if that is not Redis'
	closed          bool           // by the client
	hungUp          bool           // by the server
	wasReset        bool           // by a fault
	isResetReported bool           // as in Linux, only one read or write returns ECONNRESET
	onReply         func()         // an aimed fault, for when the client has read its next bytes
	silence         *notes.Silence // nil, unless one has hit it
	readDeadline    time.Time
	writeDeadline   time.Time
}

// Dial implements world.GoroutineDriver.
func (d *core) Dial(ctx context.Context, p *world.Process, name string) (net.Conn, error) {
	c := &conn{d: d, p: p, name: name, at: slices.Index(p.Nodes(), name), connected: make(chan bool, 1)}
	if c.at < 0 {
		why := fmt.Sprintf("sim: the scenario has no server %q, only %q", name, p.Nodes())
		d.driver.Fail(p, why) // the code would take an error for an outage
		return nil, errors.New(why)
	}
	client, _ := d.w.Of(p)
	if err := c.connect(ctx, client); err != nil {
		c.Close()
		return nil, c.failed("dial", err)
	}
	return c, nil
}

func (c *conn) connect(ctx context.Context, client *cluster.Client) error {
	defer c.d.endTurn()
	if c.d.driver.enterCheck() {
		c.machine, c.hungUp = c.d.serverMachine(c.at, client), true // for all other code
		return nil
	}
	c.d.driver.Enter(c.p, history.Sent, c.name)
	c.d.conns.all = append(c.d.conns.all, c)
	c.stream = client.Stream(c.at)
	c.machine = c.d.serverMachine(c.at, client)
	c.peer = c.machine.Accept(c.p, c.stream)
	c.stream.OnAnswer = c.receive
	c.stream.Send(nil, true, "connect")
	select {
	case accepted := <-c.connected:
		if !accepted {
			return fromSyscall("connect", syscall.ECONNREFUSED)
		}
		return nil
	case <-ctx.Done():
		return dialError(ctx)
	case <-c.d.ended:
		return world.ErrEnded
	}
}

// Write implements net.Conn. It sends as soon as there is a whole request, and does not
// wait for the server.
func (c *conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	if err := unusable(c.closed, c.writeDeadline); err != nil {
		c.mu.Unlock()
		return 0, c.failed("write", err)
	}
	c.out = append(c.out, b...)
	m := c.split()
	n := m.Length
	data := slices.Clone(c.out[:n])
	c.out = append(c.out[:0], c.out[n:]...)
	c.mu.Unlock()

	if n > 0 {
		defer c.d.endTurn()
	}
	if n > 0 && c.d.driver.enterCheck() {
		c.serveCheck(data)
		return len(b), nil
	}
	var onReply func()
	if n > 0 {
		c.d.driver.Enter(c.p, history.Sent, c.name+string(data))
		c.d.noteUse(c.p, func() string { return fmt.Sprintf("%s:%d", c.name, endpoint.Port) })
	}
	if c.isToSentinel {
		c.refuseData(m.Calls)
	}
	if n > 0 && m.Setup {
		c.setup = append(c.setup, data...)
	}
	if n > 0 && c.foreign != "" {
		why := "the code spoke " + c.foreign + " to it, but it is a Redis server, and has no TLS"
		c.d.w.Rules().Output.Notes.AddUnreached(fmt.Sprintf("%s:%d", c.name, endpoint.Port), why)
	}
	for i := range m.Calls {
		m.Calls[i].At = c.d.driver.Now()
	}
	if n > 0 && c.open() && c.stream.TimesOut() {
		c.receive(nil, true)
		return 0, c.failed("write", syscall.ETIMEDOUT)
	}
	var silence *notes.Silence
	if n > 0 && !m.Setup && c.open() {
		onReply = inject.Of(c.d.w).Aim(c.p, c.at, m.Calls...)
		silence = c.d.w.Rules().Output.Notes.ClaimSilence()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silence = cmp.Or(c.silence, silence)
	c.silence.Writes(c.d.driver.Now())
	switch {
	case c.closed: // while it waited for its turn
		return 0, c.failed("write", net.ErrClosed)
	case c.reportReset():
		return 0, c.failed("write", syscall.ECONNRESET)
	case c.hungUp:
		return 0, c.failed("write", syscall.EPIPE)
	case n > 0:
		c.stream.Send(data, m.Setup, m.Text)
		c.peer.Sent(m)
		c.awaitsReply = true
	}
	if onReply != nil {
		c.onReply = onReply
	}
	return len(b), nil
}

// sentinelCommands are those of a real sentinel that may seem to have a key.
var sentinelCommands = []string{
	"ACL", "AUTH", "CLIENT", "CLUSTER", "COMMAND", "HELLO", "INFO", "PING", "PSUBSCRIBE", "PUBLISH", "PUNSUBSCRIBE", "SENTINEL",
	"SUBSCRIBE", "UNSUBSCRIBE",
}

// refuseData fails a test that takes the sentinel for its master. The simulated server is both, and would answer.
func (c *conn) refuseData(calls []history.Call) {
	for _, call := range calls {
		if call.Key != "" && !slices.Contains(sentinelCommands, call.Name) {
			c.d.w.Rules().Misused(fmt.Sprintf(`%s sends %s to %s:%d, where a real sentinel answers "unknown command": `+
				"use a client for Sentinel, or the port %d", c.p.Client(), call.Name, c.name, endpoint.SentinelPort, endpoint.Port))
		}
	}
}

// split returns the whole requests among what has been written. Bytes of another protocol are none, so a trace shows
// only their number. The caller holds the mutex.
func (c *conn) split() endpoint.Message {
	m := c.d.requests.parse(c.out)
	if !c.used {
		c.used, c.foreign = true, serving.Foreign(c.out)
	}
	if c.foreign != "" {
		return endpoint.Message{Length: len(c.out), Text: fmt.Sprintf("%d bytes of %s", len(c.out), c.foreign)}
	}
	return m
}

func (c *conn) open() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.closed && !c.hungUp
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	var onReply func()
	c.mu.Lock()
	n, err := c.read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) && c.peer != nil {
		at := c.d.driver.Now()
		c.d.AtRest(func() { c.peer.TimedOut(at) })
	}
	if err != nil {
		c.silence.End()
	}
	if err != nil && c.awaitsReply {
		at := c.d.driver.Now()
		c.d.AtRest(func() { c.peer.ReadFailed(innermost(err), at) })
	}
	if n > 0 {
		onReply, c.onReply = c.onReply, nil
		c.awaitsReply = false
	}
	c.mu.Unlock()
	if onReply != nil {
		onReply()
	}
	return n, err
}

// innermost returns an error without the operation and the system call that wrap it.
func innermost(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

func (c *conn) read(b []byte) (int, error) {
	for {
		switch err := unusable(c.closed, c.readDeadline); {
		case err != nil:
			return 0, c.failed("read", err)
		case c.in.Len() > 0 || len(b) == 0:
			return c.in.Read(b)
		case c.reportReset():
			return 0, c.failed("read", syscall.ECONNRESET)
		case c.hungUp:
			return 0, io.EOF
		}
		c.await()
	}
}

// reportReset returns true once after a reset. The caller holds the mutex.
func (c *conn) reportReset() bool {
	isNews := c.wasReset && !c.isResetReported
	c.isResetReported = c.wasReset
	return isNews
}

// await releases the mutex until the connection changes or the read deadline passes.
func (c *conn) await() {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	changed, deadline := c.changed, c.readDeadline
	c.mu.Unlock()
	defer c.mu.Lock()
	awaitChange(changed, nil, deadline)
	c.d.driver.awaitTimers(deadline) // the deadline is often a context's, and the caller looks at that context next
}

// update calls change with the mutex held and wakes the readers, unless the client has closed the connection.
func (c *conn) update(op string, change func()) error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return c.failed(op, net.ErrClosed)
	}
	change()
	changed := c.changed
	c.changed = nil
	c.mu.Unlock()
	if changed != nil {
		close(changed)
	}
	return nil
}

// receive takes what the server has sent.
func (c *conn) receive(answer []byte, refused bool) {
	_ = c.update("receive", func() { // a closed connection drops it
		c.wasReset = c.wasReset || refused && c.stream.WasReset()
		if c.hungUp = c.hungUp || refused; !c.hungUp {
			c.in.Write(answer)
		}
	})
	select {
	case c.connected <- !refused:
	default:
	}
}

// Close implements net.Conn. It does not wait for a turn, because pools close connections under their mutex.
func (c *conn) Close() error {
	notifyServer := false
	err := c.update("close", func() {
		c.closed, notifyServer = true, !c.hungUp
		c.silence.End()
	})
	if notifyServer {
		c.d.Later(c.p, func() { c.stream.Close(c.peer.Closed) })
	}
	return err
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	t = monotonic(t)
	return c.update("set", func() { c.readDeadline, c.writeDeadline = t, t })
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	t = monotonic(t)
	return c.update("set", func() { c.readDeadline = t })
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	t = monotonic(t)
	return c.update("set", func() { c.writeDeadline = t })
}

// LocalAddr implements net.Conn. Both ends have addresses that are reserved for documentation.
func (c *conn) LocalAddr() net.Addr {
	client, _ := c.d.w.Of(c.p)
	return &net.TCPAddr{IP: tcp.Source(client.ID, c.bound.IP, nil), Port: c.bound.Port}
}

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: endpoint.Address(c.at).IP.To4(), Port: endpoint.Port}
}

func (c *conn) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: c.RemoteAddr(), Err: fromSyscall(op, err)}
}
