package bubble_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// These tests have what the comparison with Linux cannot reach over loopback: other machines, names, aliases and Redis.

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestOnePortAtSeveralAddresses(t *testing.T) {
	answers := simtest.Host("store", func(*sim.Process) {
		for _, address := range []string{"127.0.0.1:7", "[::1]:7", "store:7", "10.51.100.2:7", "10.51.100.2:8"} {
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Error(err)
				return
			}
			go func() {
				c, _ := l.Accept()
				io.WriteString(c, address)
				c.Close()
			}()
		}
		select {}
	})
	runWith(t, withStore(), func(*sim.Process) {
		for address, want := range map[string]string{
			"store:7": "store:7", "10.51.100.2:7": "10.51.100.2:7", "store:8": "10.51.100.2:8",
		} {
			c, err := net.Dial("tcp", address)
			if err != nil {
				t.Error(err)
			} else if got, _ := io.ReadAll(c); string(got) != want {
				t.Errorf("%s is answered by %q", address, got)
			}
		}
	}, answers)
}

func TestNamesSuitBothFamilies(t *testing.T) {
	runWith(t, withStore(), func(*sim.Process) {
		net.Listen("tcp6", ":7")
		for _, c := range [][3]string{
			{"tcp", "localhost:7", "<nil>"},
			{"tcp6", "localhost:7", "<nil>"},
			{"tcp4", "localhost:7", "dial tcp4 127.0.0.1:7: connect: connection refused"},
			{"tcp", "localhost:8", "dial tcp 127.0.0.1:8: connect: connection refused"},
			{"tcp6", "c1:7", "<nil>"},
			{"tcp6", "store:7", "<nil>"},
			{"tcp6", "198.51.100.2:7", "dial tcp6: address 198.51.100.2: no suitable address found"},
		} {
			_, err := net.Dial(c[0], c[1])
			wantError(t, err, c[2])
		}
	}, serving(func(*sim.Process, net.Conn) {}))
}

func TestControlSeesTheResolvedAddress(t *testing.T) {
	denied := errors.New("denied")
	h := runWith(t, withStore(), func(*sim.Process) {
		for address, want := range map[string]string{
			"store:7": "198.51.100.2:7", "A:6379": "192.0.2.1:6379", "A:1": "192.0.2.1:1",
			"cache:6380": "203.0.113.1:6380", "localhost:6379": "127.0.0.1:6379",
		} {
			d := net.Dialer{Control: func(network, seen string, _ syscall.RawConn) error {
				return fmt.Errorf("%s %s is %w", network, seen, denied)
			}}
			_, err := d.Dial("tcp", address)
			wantError(t, err, fmt.Sprintf("dial tcp %s: tcp4 %[1]s is denied", want))
		}
	}, simtest.Addresses("A", "cache:6380", "localhost:6379"), serving(func(*sim.Process, net.Conn) { t.Error("connected") }))
	wantNote(t, h, "dial store:7: the Control function of the dialer refused its simulated address 198.51.100.2:7")
}

func wantNote(t *testing.T, h *history.History, text string) {
	t.Helper()
	for i := range h.All {
		if strings.Contains(h.Text(h.All[i].Note), text) {
			return
		}
	}
	t.Errorf("the trace lacks %q", text)
}

func TestControlMaySetOptions(t *testing.T) {
	failsIfCalled := func(_, _ string, c syscall.RawConn) (err error) {
		return errors.Join(c.Control(func(uintptr) { err = syscall.EBADF }), err)
	}
	runWith(t, withStore(), func(p *sim.Process) {
		_, err := (&net.ListenConfig{Control: failsIfCalled}).Listen(p.Context(), "tcp", ":9")
		wantError(t, err, "<nil>")
		reusesPort := net.Dialer{Control: failsIfCalled, LocalAddr: &net.TCPAddr{Port: 9}}
		for _, address := range []string{"store:7", "A:6379"} {
			_, err := reusesPort.Dial("tcp", address)
			wantError(t, err, "<nil>")
		}
	}, serving(func(*sim.Process, net.Conn) {}))
}

func TestLocalAddress(t *testing.T) {
	runWith(t, withStore(), func(*sim.Process) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(10, 51, 100, 1), Port: 9}}
		c, err := d.Dial("tcp", "store:7")
		if err != nil {
			t.Error(err)
			return
		}
		if seen, _ := io.ReadAll(c); string(seen) != "10.51.100.1:9" {
			t.Errorf("the peer sees %s", seen)
		}
		_, err = d.Dial("tcp", "store:7")
		wantError(t, err, "dial tcp 10.51.100.1:9->198.51.100.2:7: bind: address already in use")
		d.LocalAddr = &net.TCPAddr{IP: net.IPv4(198, 51, 100, 2)}
		_, err = d.Dial("tcp", "A:6379")
		wantError(t, err, "dial tcp 198.51.100.2:0->192.0.2.1:6379: bind: "+syscall.EADDRNOTAVAIL.Error())
	}, serving(func(_ *sim.Process, c net.Conn) {
		fmt.Fprint(c, c.RemoteAddr())
		c.Close()
	}))
}

func TestDialTimesOut(t *testing.T) {
	sc := withStore()
	sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"store", "A"}}}
	runWith(t, sc, func(*sim.Process) {
		for address, resolved := range map[string]string{"store:7": "198.51.100.2:7", "A:6379": "192.0.2.1:6379"} {
			_, err := net.DialTimeout("tcp", address, 50*time.Millisecond)
			wantError(t, err, "dial tcp "+resolved+": i/o timeout")
			if !os.IsTimeout(err) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%v is no timeout", err)
			}
		}
	}, serving(nil))
}

func TestHintForLocalhostIsInTheTrace(t *testing.T) {
	h := runWith(t, scenario.Plain(1, 1), func(*sim.Process) { net.Dial("tcp", "localhost:6379") })
	wantNote(t, h, "dial tcp localhost:6379: connect: connection refused (nothing listens on that port of c1;")
}

func TestErrorsOfRedisConnections(t *testing.T) {
	sc := withStore(
		scenario.Fault{Kind: "reset", On: "c1", At: second / 2},
		scenario.Fault{Kind: "crash", On: "A", At: 2 * second, Refuse: true},
	)
	runWith(t, sc, func(*sim.Process) {
		reader, _ := net.Dial("tcp", "A:6379")
		writer, _ := net.Dial("tcp", "A:6379")
		if got := reader.RemoteAddr().(*net.TCPAddr).AddrPort().String(); got != "192.0.2.1:6379" {
			t.Errorf("the server is at %s", got)
		}
		time.Sleep(time.Second)
		read := func(c net.Conn) error { _, err := c.Read(make([]byte, 1)); return err }
		write := func(c net.Conn) error { _, err := io.WriteString(c, "PING\r\n"); return err }
		wantError(t, errors.Unwrap(read(reader)), "read: connection reset by peer")
		wantError(t, read(reader), "EOF")
		wantError(t, errors.Unwrap(write(writer)), "write: connection reset by peer")
		wantError(t, errors.Unwrap(write(writer)), "write: broken pipe")
		wantError(t, errors.Unwrap(writer.(*net.TCPConn).CloseWrite()), "shutdown: "+syscall.ENOTCONN.Error())
		time.Sleep(2 * time.Second)
		_, err := net.Dial("tcp", "A:6379")
		wantError(t, err, "dial tcp 192.0.2.1:6379: connect: connection refused")
	}, serving(nil))
}
