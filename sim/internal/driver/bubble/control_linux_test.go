package bubble_test

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"driftlock/sim"

	"golang.org/x/sys/unix"
)

func reusePort(fd uintptr) error {
	return unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
}

func awaitCallback(c syscall.RawConn) error {
	result := make(chan error, 1)
	err := c.Control(func(fd uintptr) { result <- reusePort(fd) })
	return errors.Join(err, <-result)
}

func TestControlMayWaitForItsCallback(t *testing.T) {
	denied := errors.New("denied")
	for _, c := range []struct {
		name string
		hook func(syscall.RawConn) error
		want error
	}{
		{"waits", awaitCallback, nil},
		{"waits twice", func(c syscall.RawConn) error { return errors.Join(awaitCallback(c), awaitCallback(c)) }, nil},
		{"waits and denies", func(c syscall.RawConn) error { return errors.Join(awaitCallback(c), denied) }, denied},
		{"does not wait", func(c syscall.RawConn) error {
			return c.Control(func(uintptr) { t.Error("the callback has run after its Control function") })
		}, nil},
	} {
		control := func(_, _ string, raw syscall.RawConn) error { return c.hook(raw) }
		hasReturned := false
		runWith(t, withStore(), func(p *sim.Process) {
			_, listenErr := (&net.ListenConfig{Control: control}).Listen(p.Context(), "tcp", ":9")
			_, dialErr := (&net.Dialer{Control: control}).Dial("tcp", "store:7")
			if !errors.Is(listenErr, c.want) || !errors.Is(dialErr, c.want) {
				t.Errorf("%s: Listen returns %v and Dial %v, want %v", c.name, listenErr, dialErr, c.want)
			}
			time.Sleep(time.Millisecond)
			hasReturned = true
		}, serving(func(*sim.Process, net.Conn) {}))
		if !hasReturned {
			t.Errorf("%s: the Control function hangs", c.name)
		}
	}
}
