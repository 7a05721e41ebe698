package bubble

import (
	"net"
	"syscall"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/history"
)

// A redisSocket is a connection to Redis of which package net makes a TCPConn, because code asserts that type to set
// socket options.
type redisSocket struct{ *conn }

var _ runtimehook.Socket = redisSocket{}

// unwrapped takes off the OpError that package net will add again.
func unwrapped(err error) error {
	if op, ok := err.(*net.OpError); ok {
		return op.Err
	}
	return err
}

// Read implements net.Conn.
func (s redisSocket) Read(b []byte) (int, error) {
	n, err := s.conn.Read(b)
	return n, unwrapped(err)
}

// Write implements net.Conn.
func (s redisSocket) Write(b []byte) (int, error) {
	n, err := s.conn.Write(b)
	return n, unwrapped(err)
}

// Close implements net.Conn.
func (s redisSocket) Close() error { return unwrapped(s.conn.Close()) }

// SetLinger implements runtimehook.Socket. It does nothing, because Redis treats a reset like any other end of a connection.
func (s redisSocket) SetLinger(int) error { return unwrapped(s.update("set", func() {})) }

// Accept implements runtimehook.Socket.
func (redisSocket) Accept() (net.Conn, error) { return nil, syscall.EINVAL }

// RawRead implements runtimehook.Socket. It does nothing, so the health check of a pool finds no fault. A client then
// learns of a dead connection by its next command, as under "go test", and saved scenarios rely on that.
func (redisSocket) RawRead(func(fd uintptr) bool) error { return nil }

// Shutdown implements runtimehook.Socket. At the end of its input, Redis closes the connection after its replies.
func (s redisSocket) Shutdown(write bool) error {
	wasReset := false
	if err := s.update("close", func() { wasReset = s.wasReset }); err != nil {
		return unwrapped(err)
	}
	if wasReset {
		return fromSyscall("shutdown", syscall.ENOTCONN)
	}
	if !write || !s.open() {
		return nil
	}
	s.d.driver.Enter(s.p, history.Sent, s.name)
	s.stream.Close(func() {
		s.peer.Closed()
		s.stream.Hangup()
	})
	return nil
}
