package tcp

import (
	"bytes"
	"io"
	"net"
	"slices"
	"syscall"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A Socket listens, or is one end of a connection. Its errors are those of system calls.
type Socket struct {
	Client        *cluster.Client
	Local, Remote *net.TCPAddr // a listener has no Remote
	Other         int          // the client at the other end
	Address       string       // that was dialled
	Dialled       bool         // this end has done so

	Wake     func() // unless nil, is called when a call may have another result
	Tag      any    // goes along with the data that is written from now on
	Received any    // the Tag of the last data that has arrived

	network *Network
	nth     int
	peer    *Socket
	backlog []*Socket

	isDualStack bool // it listens at all addresses of both families

	established, closed bool
	eof                 bool  // the other end's FIN has arrived
	shut, readShut      bool  // the code has ended its writing, its reading
	closeResets         bool  // see SetLinger
	silent              bool  // nothing crosses the connection, and the end that has dialled never learns that
	err                 error // why the connection has broken
	isErrReported       bool  // as in Linux, only one read or write returns err

	unread     int   // bytes that it has written, and that the other end has not read
	lacksRoom  bool  // a writer waits for that
	timesOutAt int64 // when TCP gives up on data that a silence has swallowed; 0: there is none

	nextOut, nextIn int
	last            *segment         // that was sent with data
	dataArrives     int64            // when all data that is on its way has arrived, which may not be when the last does
	early           map[int]*segment // those that wait for an earlier one
	in              bytes.Buffer

	fault scenario.Aimed // for the next data, unless its Kind is ""
}

// Connected reports whether a dial has succeeded, or else why it has failed, if it has.
func (s *Socket) Connected() (bool, error) {
	if s.established {
		return true, nil
	}
	return false, s.err
}

// Accept returns the next connection of a listener, or nil.
func (s *Socket) Accept() (c *Socket) {
	if len(s.backlog) > 0 {
		c, s.backlog = s.backlog[0], s.backlog[1:]
	}
	return c
}

// Peer returns the other end of a connection, or nil while there is none.
func (s *Socket) Peer() *Socket { return s.peer }

// Read returns data, io.EOF, or an error such as syscall.EAGAIN. With peek, the data stays.
func (s *Socket) Read(b []byte, peek bool) (int, error) {
	switch {
	case s.in.Len() > 0 && peek:
		return copy(b, s.in.Bytes()), nil
	case s.in.Len() > 0 || len(b) == 0:
		n, err := s.in.Read(b)
		s.peer.wasRead(n)
		return n, err
	case s.eof:
		return 0, io.EOF
	case s.err != nil:
		return 0, s.reportError(io.EOF)
	case s.readShut:
		return 0, io.EOF
	}
	return 0, syscall.EAGAIN
}

// Writable reports whether data can still be sent.
func (s *Socket) Writable() bool { return s.err == nil && !s.shut }

// WriteError returns the error of a write to a socket that is not Writable.
func (s *Socket) WriteError() error {
	if s.eof && s.err == syscall.ECONNRESET { // the other end had closed before
		return syscall.EPIPE
	}
	return s.reportError(syscall.EPIPE)
}

// reportError returns why the connection has broken, if no call has returned that yet, and otherwise the fallback.
func (s *Socket) reportError(fallback error) error {
	if s.err == nil || s.isErrReported {
		return fallback
	}
	s.isErrReported = true
	return s.err
}

// Write sends data, if the socket is Writable. The caller must have asked for Room.
func (s *Socket) Write(b []byte) {
	if s.Writable() && len(b) > 0 {
		s.unread += len(b)
		s.send(data, bytes.Clone(b))
	}
}

// Disturb applies an aimed fault to the next data, or to the reply. Since TCP sends again, they are lost for good only
// with their connection.
func (s *Socket) Disturb(a scenario.Aimed) {
	if victim := fault.Aimed(a.Kind).Victim; (victim == fault.Reply || victim == fault.Session) && s.peer != nil {
		s = s.peer
	}
	s.fault = a
}

// Shutdown ends one direction. It fails if the connection has broken, or both ends have ended their writing.
func (s *Socket) Shutdown(write bool) error {
	if s.err != nil || s.shut && s.eof {
		return syscall.ENOTCONN
	}
	s.shutdown(write)
	return nil
}

func (s *Socket) shutdown(write bool) {
	if write && s.Writable() && s.established {
		s.send(finish, nil)
	}
	s.shut, s.readShut = s.shut || write, s.readShut || !write
	s.wake()
}

// SetLinger makes Close reset the connection if seconds is 0. Close never waits.
func (s *Socket) SetLinger(seconds int) { s.closeResets = seconds == 0 }

// Close closes the socket. What it has sent still arrives. If it has unread data, a reset follows that.
func (s *Socket) Close() {
	if s.closed {
		return
	}
	if s.Remote == nil {
		s.network.stopListening(s)
	}
	for _, c := range s.backlog {
		c.abort()
	}
	s.backlog, s.closed = nil, true
	service := s.network.cluster.Scenario.Service
	dropsData := service != nil && service.CloseResets && s.in.Len() > 0
	switch resets := dropsData || s.closeResets; {
	case resets && slices.Contains(s.network.outgoing, s.last): // the reset must not overtake the data of this step
		s.reset()
		s.network.atRest(s.abort)
	case resets:
		s.abort()
	}
	s.shutdown(true)
}

// Closed reports whether Close was called.
func (s *Socket) Closed() bool { return s.closed }

func (s *Socket) wake() {
	if s.Wake != nil {
		s.Wake()
	}
}

// reset makes the socket learn that its connection does not exist.
func (s *Socket) reset() {
	if s.established {
		s.fail(syscall.ECONNRESET)
	} else {
		s.fail(syscall.ECONNREFUSED)
	}
}

func (s *Socket) fail(err error) {
	if s.err == nil {
		s.err = err
		s.wake()
	}
}

// abort ends a connection at this end at once, and at the other after what is on its way there. The news crosses no
// partition, so it waits for the end of one, as if TCP's keepalive came then.
func (s *Socket) abort() {
	if s.err != nil && s.peer.err != nil {
		return
	}
	s.reset()
	if s.silent && !s.Dialled {
		return
	}
	c := s.network.cluster
	at := c.Now + loopbackDelay
	if s.last != nil {
		at += max(0, s.last.arrives-s.last.sent)
	}
	if s.closed {
		at = max(at, s.dataArrives+loopbackDelay)
	}
	c.Schedule(max(at, s.reachesOtherEnd()), s.peer.reset)
}

// reachesOtherEnd returns the first time, from now on, at which no partition stops what the socket sends.
func (s *Socket) reachesOtherEnd() int64 {
	c := s.network.cluster
	from, to, at := s.Client.Conf.Name, c.Scenario.Clients[s.Other].Name, c.Now
	stops := func(cut network.Cut) bool {
		isForward := slices.Contains(cut.From, from) && slices.Contains(cut.To, to)
		isBackward := slices.Contains(cut.From, to) && slices.Contains(cut.To, from)
		parts := isForward || isBackward && !cut.OneWay
		return parts && from != to && isInEffect(cut, at)
	}
	cuts := c.Scenario.Network.Cuts
	for { // when one cut ends, another may be in effect
		i := slices.IndexFunc(cuts, stops)
		switch {
		case i < 0:
			return at
		case cuts[i].For == 0:
			return scenario.Never
		}
		at = int64(cuts[i].At + cuts[i].For)
	}
}

// isInEffect reports whether a cut has begun at a time, and has not ended. One without a length never ends.
func isInEffect(cut network.Cut, at int64) bool {
	return int64(cut.At) <= at && (cut.For == 0 || at < int64(cut.At+cut.For))
}
