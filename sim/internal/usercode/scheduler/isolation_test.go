//go:build unix

package scheduler

import (
	"context"
	"errors"
	"net"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/testkit/machines"
)

// Whichever edit is switched off, these tests reach only their own listeners and their own resolver.

func listen(t *testing.T, network, address string) net.Listener {
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func TestDial(t *testing.T) {
	address := listen(t, "tcp", "127.0.0.1:0").Addr().String()
	simulate(t, 1, func() {
		_, err := net.DialTimeout("tcp", address, time.Second)
		equal(t, "error", err, errSimulated)
		equal(t, "timeout in true time", trueNow(), 2*time.Second)
	})
}

func TestRealOutside(t *testing.T) {
	machines.Need(t)
	address := listen(t, "tcp", "127.0.0.1:0").Addr().String()
	during := make(chan int)
	go func() {
		<-during
		defer close(during)
		equal(t, "the year is real", time.Now().Year() > 2020, true)
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Error(err)
			return
		}
		conn.Close()
	}()
	simulate(t, 1, func() {
		during <- 1
		<-during
	})
}

func second[T any](_ T, err error) error { return err }

func TestResolver(t *testing.T) {
	var queries atomic.Int64
	r := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		queries.Add(1)
		return nil, errors.New("a mock")
	}}
	simulate(t, 1, func() {
		ctx, name := context.Background(), "redis.invalid."
		_, _, srv := r.LookupSRV(ctx, "", "", name)
		for i, err := range []error{
			srv,
			second(r.LookupHost(ctx, name)),
			second(r.LookupIP(ctx, "ip", name)),
			second(r.LookupCNAME(ctx, name)),
			second(r.LookupMX(ctx, name)),
			second(r.LookupNS(ctx, name)),
			second(r.LookupTXT(ctx, name)),
			second(r.LookupAddr(ctx, "127.0.0.99")),
		} {
			if err == nil || !strings.Contains(err.Error(), "simulated") {
				t.Errorf("look-up %d: %v", i, err)
			}
		}
	})
	equal(t, "queries", queries.Load(), 0)
}

func TestRealSockets(t *testing.T) {
	tcp := listen(t, "tcp", "127.0.0.1:0").(*net.TCPListener)
	unix := listen(t, "unix", filepath.Join(t.TempDir(), "s")).(*net.UnixListener)
	conn, err := net.Dial("tcp", tcp.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	loopback := net.IPv4(127, 0, 0, 1)
	wantError(t, ErrLimit, "listen on a real udp", func() { net.ListenUDP("udp", &net.UDPAddr{IP: loopback}) })
	wantError(t, ErrLimit, "dial on a real tcp", func() { net.DialTCP("tcp", nil, tcp.Addr().(*net.TCPAddr)) })
	wantError(t, ErrLimit, "dial on a real unix", func() { net.DialUnix("unix", nil, unix.Addr().(*net.UnixAddr)) })
	wantError(t, ErrLimit, "opened outside", func() { conn.Write([]byte("x")) })
	wantError(t, ErrLimit, "opened outside", func() { tcp.SetDeadline(time.Time{}) })
	wantError(t, ErrLimit, "opened outside", func() { unix.SetDeadline(time.Time{}) })
	wantError(t, ErrLimit, "uses syscall.Socket", func() { syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0) })
}

func TestSignals(t *testing.T) {
	wantCalls(t, &computer{}, "notify [terminated], stop, reset [terminated], reset [hangup], notify [hangup]", func() {
		c := make(chan os.Signal, 1)
		signal.Notify(c, syscall.SIGTERM)
		signal.Stop(c)
		signal.Reset(syscall.SIGTERM)
		signal.Ignore(syscall.SIGHUP)
	})
}

func TestNoFinalizers(t *testing.T) {
	simulate(t, 1, func() {
		object := new([64]byte)
		for range 2 { // a second finalizer would be fatal
			runtime.SetFinalizer(object, func(*[64]byte) {})
		}
		equal(t, "cleanup", runtime.AddCleanup(object, func(c chan int) { close(c) }, make(chan int)), runtime.Cleanup{})
	})
}

func TestIdentity(t *testing.T) {
	simulate(t, 1, func() {
		name, _ := os.Hostname()
		equal(t, "host name", name, "c1")
		equal(t, "process ID", os.Getpid(), 1_000_000_001)
	})
}

func TestCgo(t *testing.T) {
	needCgo(t)
	wantError(t, ErrLimit, "uses cgo", func() { user.LookupGroupId("0") })
}

func TestSynctestWait(t *testing.T) {
	const want = "uses synctest.Sleep or synctest.Wait, which is not simulated; replace that part in the test, or call time.Sleep"
	wantError(t, ErrLimit, want, synctest.Wait)
	wantError(t, ErrLimit, want, func() { synctest.Sleep(time.Second) })
}
