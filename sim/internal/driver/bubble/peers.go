package bubble

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/internal/usercode/tcp"
)

// This file has what machines do with each other: they listen, and make requests.

// A request goes along with its data, so that a handler is known to work for the sender.
type request = world.Request

// peers has the sockets of a run on machines.
type peers struct {
	*tcp.Network
	listeners []*socket
	dialled   map[*net.TCPAddr]*socket // by the pointers of its LocalAddr and its peer's RemoteAddr, which TLS passes on
	ofUsers   []*socket                // that users have dialled to clients, in order
	raw       *socket                  // whose RawRead runs
	gone      bool                     // the run is over and cleaned up
}

// acquirePeers returns the peers of the run. The caller then has exclusive access to the world.
func (p process) acquirePeers() *peers {
	d := p.d
	if d.fleet.Acquire(); d.peers == nil {
		d.peers = &peers{Network: tcp.New(d.w.Cluster, d.AtRest), dialled: map[*net.TCPAddr]*socket{}}
		if d.w.History.Closed {
			d.peers.End()
		}
	}
	return d.peers
}

func (n *peers) end() {
	if n != nil {
		n.End()
	}
}

// endListeners ends the goroutines that still accept.
func (n *peers) endListeners() {
	if n != nil {
		n.gone = true
		for _, l := range n.listeners {
			l.wake()
		}
	}
}

// Listen implements scheduler.Process.
func (p process) Listen(config *net.ListenConfig, network string, at *net.TCPAddr) (net.Conn, error) {
	if config.Control != nil {
		family := "tcp6" // which is that of a dual-stack socket
		if network != "tcp" || !tcp.IsWildcard(at.IP) {
			family = familyOf(network, at.IP)
		}
		err := withRawConn(func(c syscall.RawConn) error { return config.Control(family, at.String(), c) })
		if err != nil {
			return nil, err
		}
	}
	n := p.acquirePeers()
	kernel, err := n.Listen(p.client, network, p.ownAddress(*at))
	if err != nil {
		return nil, err
	}
	p.d.w.Rules().Output.Notes.AddListener(p.client.ID)
	if !p.client.Conf.Host {
		p.d.w.Rules().Output.Notes.Listen(p.client.ID, kernel.Local.Port, p.d.Now())
	}
	l := p.newSocket(kernel)
	n.listeners = append(n.listeners, l)
	return l, nil
}

// Request implements scheduler.Process.
func (p process) Request(ctx context.Context, from net.Addr, method, host, path string) (answered func(status int)) {
	local, _ := from.(*net.TCPAddr)
	s := p.acquirePeers().dialled[local]
	if s == nil || !s.kernel.Writable() {
		return nil
	}
	s.carriesHTTP = true
	call := history.Call{Name: strings.ToUpper(method), Key: host + path, Text: strings.TrimSpace(method + " " + path)}
	returned := s.request(ctx, call, p.d.fleet.Goroutine())
	return func(status int) {
		p.d.fleet.Acquire()
		returned(strings.TrimSpace(strconv.Itoa(status) + " " + http.StatusText(status)))
	}
}

// request records what the socket is about to send, and lets aimed faults hit it.
func (s *socket) request(ctx context.Context, call history.Call, goroutine string) (answered func(reply string)) {
	k, from := s.kernel, s.p
	if caller, ok := scheduler.CurrentProcess().(process); ok && caller.client == k.Client && caller.p != nil {
		from = caller.p
	}
	answered = inject.Of(s.d.w).Request(from, k.Other, call, s.disturb)
	s.calledAs = len(s.d.w.History.Calls)
	s.silence = cmp.Or(s.silence, s.d.w.Rules().Output.Notes.ClaimSilence())
	r := &request{From: from, Goroutine: goroutine, Step: s.d.w.History.Len() + 1, Call: s.calledAs - 1, For: s.d.Serving(ctx)}
	r.Action = s.d.Action()
	if s.calls != nil {
		r.Call = -1
	}
	k.Tag = r
	return answered
}

// noteServed notes that the nth call of the history takes effect now, unless it has done so before.
func (d *machineDriver) noteServed(n int) {
	if h := &d.w.History; !h.Closed && !h.Calls[n].Trip.Served.Happened() {
		h.Calls[n].Trip.Served = callinfo.Instant{Step: h.Len(), At: d.Now()}
	}
}

// requestKey is that of the request in a handler's context.
type requestKey struct{}

// Serving is called by the world when a resource is used. Unless the context names a request, a goroutine works for the
// connection from which it or its creator has read, but not after the handler has returned: it may be a worker that the
// first request has started.
func (d *machineDriver) Serving(ctx context.Context) *request {
	if r, ok := ctx.Value(requestKey{}).(*request); ok {
		return r
	}
	p, ok := scheduler.CurrentProcess().(process)
	if !ok || p.serves == nil {
		return nil
	}
	if r, _ := p.serves.kernel.Received.(*request); r != p.serves.handled {
		return r
	}
	return nil
}

// Handle implements scheduler.Process.
func (p process) Handle(ctx context.Context) (_ context.Context, finished func(panicked any)) {
	p.d.fleet.Acquire()
	p.d.w.Rules().Output.Notes.AddHandler(p.client.ID)
	r := p.d.Serving(context.Background())
	if r != nil {
		ctx = context.WithValue(ctx, requestKey{}, r)
	}
	return ctx, func(panicked any) {
		if p.d.fleet.Acquire(); r != nil && r.Goroutine != "" { // with HTTP/2, other handlers may share it
			p.serves.handled = r
		}
		// In a service, a handler's panic fails the test even if the request came from the same machine.
		if panicked != nil && (p.serves != nil || rules.IsService(&p.d.w.Scenario)) {
			p.Panicked(panicked)
		}
	}
}

// RawRead implements scheduler.Process.
func (p process) RawRead(b []byte, peek bool) (int, error) {
	if s := p.acquirePeers().raw; s != nil {
		return s.readRaw(b, peek)
	}
	return -1, syscall.EBADF
}
