package scheduler

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"driftlock/internal/runtimehook"
)

func (c *computer) note(format string, args ...any) {
	Current().scheduler.Acquire()
	c.calls = append(c.calls, fmt.Sprintf(format, args...))
}

// wantCalls runs code, which must call these hooks.
func wantCalls(t *testing.T, c *computer, want string, code func()) {
	t.Helper()
	countCalls(t, c, "", code)
	equal(t, "calls", strings.Join(c.calls, ", "), want)
}

// countCalls runs code, and returns how many of its calls begin with a text.
func countCalls(t *testing.T, c *computer, prefix string, code func()) int {
	t.Helper()
	c.percent = 100
	if err := c.run(t, code); err != nil || c.panics != nil {
		t.Fatal(err, c.panics)
	}
	return strings.Count(", "+strings.Join(c.calls, ", "), ", "+prefix)
}

func (c *computer) Listen(_ *net.ListenConfig, _ string, at *net.TCPAddr) (net.Conn, error) {
	c.note("listen %d", at.Port)
	return mockSocket{c}, nil
}

func (c *computer) RawRead(_ []byte, peek bool) (int, error) {
	c.note("raw, peek=%t", peek)
	return 1, nil
}

func (c *computer) Request(_ context.Context, _ net.Addr, method, host, path string) func(int) {
	c.note("%s %s%s", method, host, path)
	return func(status int) { c.note("status %d", status) }
}

func (c *computer) Notify(_ chan<- os.Signal, signals []os.Signal) { c.note("notify %v", signals) }
func (c *computer) StopNotify(chan<- os.Signal)                    { c.note("stop") }
func (c *computer) ResetSignals(signals []os.Signal)               { c.note("reset %v", signals) }
func (c *computer) Raise(signal os.Signal)                         { c.note("raise %v", signal) }
func (*computer) Exit(int)                                         {}

func (c *computer) Handle(ctx context.Context) (context.Context, func(any)) {
	return ctx, func(panicked any) {
		if panicked != nil {
			c.note("panic %v", panicked)
		}
	}
}

var trustedKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func (*computer) Trusts(key any) bool { return trustedKey.Public().(ed25519.PublicKey).Equal(key) }
func (*computer) IPs() []net.IP       { return []net.IP{net.IPv4(10, 1, 2, 3)} }
func (c *computer) WantsDescriptor()  { c.note("descriptor") }

// A mockSocket notes its calls.
type mockSocket struct{ c *computer }

var _ runtimehook.Socket = mockSocket{}

func (s mockSocket) did(what string) error {
	s.c.note("%s", what)
	return nil
}

func (s mockSocket) Accept() (net.Conn, error)        { return s, s.did("accept") }
func (s mockSocket) Read(b []byte) (int, error)       { return copy(b, "r"), s.did("read") }
func (s mockSocket) Write(b []byte) (int, error)      { return len(b), s.did("write " + string(b)) }
func (s mockSocket) Close() error                     { return s.did("close") }
func (s mockSocket) Shutdown(write bool) error        { return s.did(fmt.Sprint("shutdown ", write)) }
func (s mockSocket) SetLinger(seconds int) error      { return s.did(fmt.Sprint("linger ", seconds)) }
func (s mockSocket) SetDeadline(time.Time) error      { return s.did("deadline") }
func (s mockSocket) SetReadDeadline(time.Time) error  { return s.did("read deadline") }
func (s mockSocket) SetWriteDeadline(time.Time) error { return s.did("write deadline") }
func (mockSocket) LocalAddr() net.Addr                { return &net.TCPAddr{} }
func (mockSocket) RemoteAddr() net.Addr               { return &net.TCPAddr{} }

func (s mockSocket) RawRead(try func(uintptr) bool) error {
	try(runtimehook.RawFD)
	return s.did("raw read")
}
