//go:build unix

package scheduler

import (
	"context"
	"errors"
	"io"
	"net"
	"os/user"
	"runtime"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit/machines"
)

func third[T any](_ T, _ syscall.Sockaddr, err error) error { return err }

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
}

// onConnection runs code with a simulated connection.
func onConnection(t *testing.T, want string, code func(*net.TCPConn)) {
	t.Helper()
	c := &computer{}
	c.dial = func() net.Conn { return mockSocket{c} }
	wantCalls(t, c, want, func() {
		conn, _ := net.Dial("tcp", "127.0.0.1:1")
		code(conn.(*net.TCPConn))
	})
}

func TestSockets(t *testing.T) {
	for _, multipath := range []bool{true, false} {
		wantCalls(t, &computer{}, "listen 0, accept, close", func() {
			var config net.ListenConfig
			config.SetMultipathTCP(multipath)
			l, err := config.Listen(context.Background(), "tcp", ":0")
			if succeed(t, err); err == nil {
				succeed(t, second(l.(*net.TCPListener).AcceptTCP()), l.Close())
			}
		})
	}
	const want = "read, write w, write ab, read, write r, deadline, read deadline, write deadline, " +
		"linger 0, shutdown true, close"
	onConnection(t, want, func(c *net.TCPConn) {
		var never time.Time
		succeed(t,
			second(c.Read(make([]byte, 1))), second(c.Write([]byte("w"))),
			second((&net.Buffers{[]byte("a"), []byte("b")}).WriteTo(c)), second(c.ReadFrom(io.LimitReader(c, 1))),
			c.SetDeadline(never), c.SetReadDeadline(never), c.SetWriteDeadline(never),
			c.SetLinger(0), c.CloseWrite(), c.Close(),
		)
	})
}

func TestSocketOptions(t *testing.T) {
	onConnection(t, "close", func(c *net.TCPConn) {
		raw, err := c.SyscallConn()
		succeed(t, err, c.SetNoDelay(true), c.SetKeepAlivePeriod(time.Second), c.SetReadBuffer(1),
			raw.Control(func(uintptr) { t.Error("there is no descriptor to control") }), c.Close())
		equal(t, "an option fails after Close", errors.Is(c.SetNoDelay(true), net.ErrClosed), true)
	})
}

func TestControlThatWaits(t *testing.T) {
	keepAlive := func() error {
		return syscall.SetsockoptInt(runtimehook.PlaceholderDescriptor, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1)
	}
	simulate(t, 1, func() { succeed(t, keepAlive()) })
	equal[error](t, "outside a machine", keepAlive(), syscall.EBADF)
}

func TestRawRead(t *testing.T) {
	onConnection(t, "raw, peek=false, raw, peek=true, raw read", func(c *net.TCPConn) {
		raw, err := c.SyscallConn()
		succeed(t, err, raw.Read(func(fd uintptr) bool {
			b := make([]byte, 1)
			succeed(t, second(syscall.Read(int(fd), b)), third(syscall.Recvfrom(int(fd), b, syscall.MSG_PEEK)))
			return true
		}))
	})
}

func TestPortNames(t *testing.T) {
	needCgo(t)
	simulate(t, 1, func() {
		port, err := net.LookupPort("tcp", "http")
		succeed(t, err)
		equal(t, "port", port, 80)
	})
}

func TestCurrentUserNeedsNoCgo(t *testing.T) {
	needCgo(t)
	var err error
	simulate(t, 1, func() { _, err = user.Current() })
	equal(t, "the error on a machine", err, second(user.Current()))
}

func needCgo(t *testing.T) {
	machines.Need(t)
	before := runtime.NumCgoCall()
	user.LookupGroupId("0")
	if runtime.NumCgoCall() == before {
		t.Skip("the standard library does not use cgo here")
	}
}
