package bubble

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/internal/usercode/tcp"
	"driftlock/sim/scenario"
)

// A socket lets goroutines on a machine wait for a socket of its kernel. It needs no mutex, because one goroutine runs
// at a time.
type socket struct {
	d      *machineDriver
	p      *world.Process // that has made it
	peers  *peers
	kernel *tcp.Socket

	changed                     chan struct{} // closed to wake those who wait; nil if none does
	readDeadline, writeDeadline time.Time

	calls       *storeCalls        // if it was dialled to a store
	carriesHTTP bool               // its requests are announced, so its writes are no calls
	sends       int                // writes that were calls
	unread      []int              // the numbers in the history of those that the other end has not read
	answered    func(reply string) // of the last of them, until data is read
	calledAs    int                // how many calls the history had with its last one; 0: it has made none
	handled     *request           // the last one whose handler has returned
	isWriting   bool               // a write waits for room, and others must not come between its parts
	silence     *notes.Silence     // nil, unless one has hit its connection
}

var _ runtimehook.Socket = (*socket)(nil)

func (p process) newSocket(kernel *tcp.Socket) *socket {
	s := &socket{d: p.d, p: p.p, peers: p.d.peers, kernel: kernel}
	kernel.Wake = s.wake
	return s
}

func (s *socket) awaitConnection(ctx context.Context) error {
	for ; ; s.await(ctx.Done()) {
		switch connected, err := s.kernel.Connected(); {
		case connected || err != nil:
			return err
		case ctx.Err() != nil:
			return dialError(ctx)
		}
	}
}

// Accept implements runtimehook.Socket. After the run it ends the goroutine, and returns no error, because of
// log.Fatal(http.ListenAndServe(…)).
func (s *socket) Accept() (net.Conn, error) {
	for ; ; s.await(nil) {
		if err := s.unusable(&s.readDeadline); s.peers.gone || s.kernel.Client.Dead {
			runtime.Goexit()
		} else if err != nil {
			return nil, err
		}
		if c := s.kernel.Accept(); c != nil {
			w := s.d.w
			w.Note(&history.Event{
				Kind: history.Accepted, Client: int16(c.Client.ID), Node: int16(w.Scenario.PlaceOf(c.Other)), Proc: -1,
				Key: w.History.Number(c.Address),
			})
			if caller := s.peers.dialled[c.Peer().Local]; caller != nil {
				s.peers.dialled[c.Remote] = caller
			}
			accepted := process{d: s.d, p: s.p}.newSocket(c)
			if s.d.isHTTPHost(c.Client.ID, s.kernel.Local.Port) {
				return &httpSocket{socket: accepted}, nil
			}
			return accepted, nil
		}
	}
}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(b) == 0 { // package net looks at no deadline then
		return 0, s.unusable(new(time.Time))
	}
	for ; ; s.await(nil) {
		if err := s.unusable(&s.readDeadline); err != nil {
			s.giveUp()
			s.noteError(err)
			return 0, err
		}
		switch n, err := s.read(b, false); err {
		case syscall.EAGAIN:
			s.noteWait()
		case nil:
			return n, nil
		case io.EOF:
			s.noteError(err)
			return n, err
		default:
			s.noteError(err)
			return 0, os.NewSyscallError("read", err)
		}
	}
}

// noteWait notes that the code waits for data, which may be the reply to its last call.
func (s *socket) noteWait() {
	s.silence.Reads()
	if w := s.d.w; s.calledAs > 0 && !w.History.Closed {
		w.Rules().Output.Notes.Await(s.calledAs - 1)
	}
}

// giveUp notes that the code no longer waits for the reply to its last call.
func (s *socket) giveUp() {
	if w := s.d.w; s.calledAs > 0 && !w.History.Closed {
		w.Rules().Output.Notes.GiveUp(s.calledAs-1, s.d.Now())
	}
}

// noteError notes for a report that the code has got an error in place of the reply to its last call.
func (s *socket) noteError(err error) {
	s.silence.End()
	if h := &s.d.w.History; s.calledAs > 0 && !h.Closed && !s.kernel.Client.Dead {
		if err == net.ErrClosed {
			err = errGaveUp
		}
		h.Calls[s.calledAs-1].Trip.Fail(err, callinfo.Instant{Step: h.Len(), At: s.d.Now()})
	}
}

var errGaveUp = errors.New("the caller gave up, and closed the connection")

// RawRead implements runtimehook.Socket.
func (s *socket) RawRead(try func(fd uintptr) bool) error {
	for ; ; s.await(nil) {
		if err := s.unusable(&s.readDeadline); err != nil {
			return err
		}
		s.peers.raw = s
		if try(runtimehook.RawFD) {
			return nil
		}
	}
}

// WantsDescriptor implements scheduler.Process. The run goes on, because code may do without the descriptor.
func (p process) WantsDescriptor() {
	p.d.fleet.Acquire()
	if notes := p.d.w.Rules().Output.Notes; notes != nil {
		notes.WantedDescriptor = p.client.Conf.Name
	}
}

// readRaw has the results of the system call.
func (s *socket) readRaw(b []byte, peek bool) (int, error) {
	switch n, err := s.read(b, peek); err {
	case nil, io.EOF:
		return n, nil
	default:
		return -1, err
	}
}

// read does not wait for data. A goroutine that reads a request works for it from then on, and so do those it starts.
func (s *socket) read(b []byte, peek bool) (int, error) {
	n, err := s.kernel.Read(b, peek)
	if n == 0 || peek {
		return n, err
	}
	if p, ok := scheduler.CurrentProcess().(process); ok && !s.kernel.Dialled && p.serves != s {
		p.serves = s
		scheduler.Current().Join(p)
	}
	if r, ok := s.kernel.Received.(*request); ok && r.Call >= 0 {
		s.d.noteServed(r.Call)
		s.noteEarlierWrites(r.Call)
	}
	if s.calls != nil {
		s.calls.read()
	}
	if answered := s.answered; answered != nil {
		s.answered = nil
		answered(tcp.Describe(b[:n]))
	}
	return n, err
}

// noteEarlierWrites notes that the writes before the nth call of the history have been read too. One read may return the
// data of several writes, and the kernel names only the last.
func (s *socket) noteEarlierWrites(n int) {
	writer := s.peers.dialled[s.kernel.Remote]
	for writer != nil && len(writer.unread) > 0 && writer.unread[0] <= n {
		s.d.noteServed(writer.unread[0])
		writer.unread = writer.unread[1:]
	}
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	err := s.unusable(&s.writeDeadline)
	for ; err == nil && s.isWriting; err = s.unusable(&s.writeDeadline) {
		s.awaitUntil(s.writeDeadline, nil)
	}
	if err != nil {
		return 0, err
	}
	if s.kernel.TimesOut() {
		return 0, s.writeError()
	}
	s.silence.Writes(s.d.Now())
	s.d.noteUse(s.p, func() string { return s.kernel.Address })
	switch k, caller := s.kernel, s.peers.dialled[s.kernel.Remote]; {
	case caller != nil && caller.calls != nil:
		caller.answerCalls(b)
	case !k.Dialled || !k.Writable() || s.carriesHTTP || len(b) == 0:
	case s.endsHandshake(b):
	case s.calls != nil:
		s.callStore(b)
	default:
		s.sends++
		call := history.Call{Name: scenario.CallSend, Key: k.Address, Text: tcp.Describe(b), Nth: s.sends}
		s.answered = s.request(context.Background(), call, "")
		s.unread = append(s.unread, s.calledAs-1)
	}
	return s.send(b)
}

// send hands data to the kernel, and waits whenever that has no room.
func (s *socket) send(b []byte) (sent int, _ error) {
	for {
		n := min(len(b)-sent, s.kernel.Room())
		if !s.kernel.Writable() {
			return sent, s.writeError()
		}
		s.kernel.Write(b[sent : sent+n])
		if sent += n; sent == len(b) {
			return sent, nil
		}
		if n > 0 {
			continue
		}
		if err := s.awaitRoom(); err != nil {
			return sent, err
		}
	}
}

// awaitRoom returns when the kernel may have room, or the reason why the write fails.
func (s *socket) awaitRoom() error {
	s.isWriting = true
	s.awaitUntil(s.writeDeadline, nil)
	s.isWriting = false
	s.wake() // another write may wait for this one
	if s.kernel.TimesOut() {
		return s.writeError()
	}
	return s.unusable(&s.writeDeadline)
}

func (s *socket) writeError() error { return os.NewSyscallError("write", s.kernel.WriteError()) }

// Shutdown implements runtimehook.Socket.
func (s *socket) Shutdown(write bool) error {
	var refusal error
	closed := s.update(func() { refusal = s.kernel.Shutdown(write) })
	return cmp.Or(closed, fromSyscall("shutdown", refusal))
}

// SetLinger implements runtimehook.Socket.
func (s *socket) SetLinger(seconds int) error {
	return s.update(func() { s.kernel.SetLinger(seconds) })
}

// Close implements net.Conn.
func (s *socket) Close() error {
	return s.update(func() {
		s.silence.End()
		s.endSession()
		s.kernel.Close()
	})
}

// SetDeadline implements net.Conn.
func (s *socket) SetDeadline(t time.Time) error {
	t = monotonic(t)
	return s.update(func() { s.readDeadline, s.writeDeadline = t, t })
}

// SetReadDeadline implements net.Conn.
func (s *socket) SetReadDeadline(t time.Time) error {
	return s.update(func() { s.readDeadline = monotonic(t) })
}

// SetWriteDeadline implements net.Conn.
func (s *socket) SetWriteDeadline(t time.Time) error {
	return s.update(func() { s.writeDeadline = monotonic(t) })
}

// LocalAddr implements net.Conn.
func (s *socket) LocalAddr() net.Addr { return s.kernel.Local }

// RemoteAddr implements net.Conn.
func (s *socket) RemoteAddr() net.Addr {
	if s.kernel.Remote == nil {
		return nil
	}
	return s.kernel.Remote
}

// update calls change and wakes those who wait, unless the socket is closed.
func (s *socket) update(change func()) error {
	if s.d.fleet.Acquire(); s.kernel.Closed() {
		return net.ErrClosed
	}
	change()
	s.wake()
	return nil
}

// unusable returns why an operation with that deadline fails at once, or nil.
func (s *socket) unusable(deadline *time.Time) error {
	s.d.fleet.Acquire()
	return unusable(s.kernel.Closed(), *deadline)
}

func (s *socket) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// await returns when the socket has changed, its read deadline has passed, or done is closed.
func (s *socket) await(done <-chan struct{}) { s.awaitUntil(s.readDeadline, done) }

// awaitUntil is await with any deadline.
func (s *socket) awaitUntil(deadline time.Time, done <-chan struct{}) {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	awaitChange(s.changed, done, deadline)
	s.d.fleet.Acquire()
}
