package bubble_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// This file executes steps on sockets. The same code runs on the real kernel and on a simulated machine.

// A socketStep is one call of package net.
type socketStep struct {
	Op            string
	Network, Host string // of listen and dial
	Port          int    // an index into the ports of the test
	Dialer        string // how a dial is special
	Nth           int    // which listener or connection, modulo their number
	Size          int    // of a read or a write
}

func (s socketStep) String() string {
	if s.Network != "" {
		address := net.JoinHostPort(s.Host, fmt.Sprint("P", s.Port))
		return strings.TrimSpace(fmt.Sprint(s.Op, " ", s.Network, " ", address, " ", s.Dialer))
	}
	return fmt.Sprintf("%s #%d size %d", s.Op, s.Nth, s.Size)
}

// A pace says how long the kernel gets after each step, and after what time a call counts as blocked.
type pace struct{ pause, patience time.Duration }

type socketRun struct {
	pace
	ports     [2]int
	listeners []*net.TCPListener
	conns     []*net.TCPConn
	written   byte
}

// runSteps returns what each step has returned, without the numbers of ports.
func runSteps(steps []socketStep, ports [2]int, p pace) (results []string) {
	r := &socketRun{pace: p, ports: ports}
	for _, s := range steps {
		results = append(results, r.withoutPorts(r.do(s)))
		time.Sleep(p.pause)
	}
	for _, l := range r.listeners {
		l.Close()
	}
	for _, c := range r.conns {
		c.SetLinger(0) // so that no port stays in TIME_WAIT
		c.Close()
	}
	return results
}

var portNumber = regexp.MustCompile(`:\d{4,5}\b`)

func (r *socketRun) withoutPorts(text string) string {
	return portNumber.ReplaceAllStringFunc(text, func(port string) string {
		number, _ := strconv.Atoi(port[1:])
		if i := slices.Index(r.ports[:], number); i >= 0 {
			return fmt.Sprint(":P", i)
		}
		return ":ephemeral"
	})
}

func (r *socketRun) do(s socketStep) string {
	address := net.JoinHostPort(s.Host, strconv.Itoa(r.ports[s.Port]))
	switch {
	case s.Op == "listen":
		return r.listen(s.Network, address)
	case s.Op == "dial":
		return r.dial(s, address)
	case s.Op == "accept" && len(r.listeners) > 0:
		return r.accept(r.listeners[s.Nth%len(r.listeners)])
	case s.Op == "stop listening" && len(r.listeners) > 0:
		return describeError(r.listeners[s.Nth%len(r.listeners)].Close())
	case s.Op != "accept" && s.Op != "stop listening" && len(r.conns) > 0:
		return r.use(r.conns[s.Nth%len(r.conns)], s)
	}
	return "no socket"
}

// keepOnLoopback binds a real socket to the loopback device, so that no other computer can reach a wildcard address.
func keepOnLoopback(fd int) error { return syscall.BindToDevice(fd, "lo") }

func (r *socketRun) listen(network, address string) string {
	var seen string
	config := net.ListenConfig{Control: func(network, address string, c syscall.RawConn) error {
		seen = network + " " + address
		var optionErr error
		err := c.Control(func(fd uintptr) { optionErr = keepOnLoopback(int(fd)) })
		return errors.Join(err, optionErr)
	}}
	config.SetMultipathTCP(false)
	l, err := config.Listen(context.Background(), network, address)
	if err != nil {
		return fmt.Sprintf("Control(%s), %s", seen, describeError(err))
	}
	r.listeners = append(r.listeners, l.(*net.TCPListener))
	return fmt.Sprintf("Control(%s), at %s", seen, describeAddress(l.Addr()))
}

func (r *socketRun) dial(s socketStep, address string) string {
	var seen string
	note := func(network, address string, c syscall.RawConn) error {
		seen = network + " " + address
		return c.Control(func(uintptr) {})
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var d net.Dialer
	switch s.Dialer {
	case "watched":
		d.Control = note
	case "filtered":
		d.Control = note // ControlContext takes its place
		d.ControlContext = func(_ context.Context, network, address string, _ syscall.RawConn) error {
			return fmt.Errorf("%s to %s is not allowed", network, address)
		}
	case "expired":
		d.Control, d.Deadline = note, time.Now().Add(-time.Second)
	case "canceled":
		cancel()
	case "from UDP":
		d.LocalAddr = &net.UDPAddr{}
	case "from 127.0.0.9", "from ::1":
		d.LocalAddr = &net.TCPAddr{IP: net.ParseIP(strings.TrimPrefix(s.Dialer, "from "))}
	}
	c, err := d.DialContext(ctx, s.Network, address)
	return fmt.Sprintf("Control(%s), %s", seen, r.add(c, err))
}

func (r *socketRun) accept(l *net.TCPListener) string {
	defer r.interruptLater(l.SetDeadline)()
	return r.add(l.Accept())
}

// add keeps a new connection, and describes it.
func (r *socketRun) add(c net.Conn, err error) string {
	if err != nil {
		return describeError(err)
	}
	r.conns = append(r.conns, c.(*net.TCPConn))
	hasPeer := slices.ContainsFunc(r.conns, func(other *net.TCPConn) bool {
		return other.LocalAddr().String() == c.RemoteAddr().String() && other.RemoteAddr().String() == c.LocalAddr().String()
	})
	local, remote := describeAddress(c.LocalAddr()), describeAddress(c.RemoteAddr())
	return fmt.Sprintf("%s to %s, other end known: %t", local, remote, hasPeer)
}

// interruptLater ends a call that blocks, by a deadline in the past. The caller must call done after that call.
func (r *socketRun) interruptLater(setDeadline func(time.Time) error) (done func()) {
	interrupted := make(chan struct{})
	timer := time.AfterFunc(r.patience, func() {
		setDeadline(time.Unix(1, 0))
		close(interrupted)
	})
	return func() {
		if !timer.Stop() {
			<-interrupted
			setDeadline(time.Time{})
		}
	}
}

var connectionOps = map[string]func(*net.TCPConn) error{
	"close":               (*net.TCPConn).Close,
	"close write":         (*net.TCPConn).CloseWrite,
	"close read":          (*net.TCPConn).CloseRead,
	"reset":               func(c *net.TCPConn) error { return errors.Join(c.SetLinger(0), c.Close()) },
	"write and close":     func(c *net.TCPConn) error { return errors.Join(writeByte(c), c.Close()) },
	"write and reset":     func(c *net.TCPConn) error { return errors.Join(writeByte(c), c.SetLinger(0), c.Close()) },
	"set option":          func(c *net.TCPConn) error { return c.SetNoDelay(true) },
	"past read deadline":  func(c *net.TCPConn) error { return c.SetReadDeadline(time.Now().Add(-time.Second)) },
	"past write deadline": func(c *net.TCPConn) error { return c.SetWriteDeadline(time.Now().Add(-time.Second)) },
	"far deadline":        func(c *net.TCPConn) error { return c.SetDeadline(time.Now().Add(time.Hour)) },
	"no deadline":         func(c *net.TCPConn) error { return c.SetDeadline(time.Time{}) },
}

func writeByte(c net.Conn) error {
	_, err := c.Write([]byte{0})
	return err
}

func (r *socketRun) use(c *net.TCPConn, s socketStep) string {
	b := make([]byte, s.Size)
	switch s.Op {
	case "read":
		defer r.interruptLater(c.SetReadDeadline)()
		n, err := c.Read(b)
		return fmt.Sprintf("%x, %s", b[:n], describeError(err))
	case "write":
		for i := range b {
			r.written++
			b[i] = r.written
		}
		n, err := c.Write(b)
		return fmt.Sprintf("%d, %s", n, describeError(err))
	}
	return describeError(connectionOps[s.Op](c))
}

// describeAddress also shows whether an IPv4 address is mapped into IPv6.
func describeAddress(a net.Addr) string { return a.(*net.TCPAddr).AddrPort().String() }

// describeError has the text of an error, and the answers to the questions that code asks about it.
func describeError(err error) string {
	if err == nil {
		return "ok"
	}
	text := strconv.Quote(err.Error())
	if op, ok := err.(*net.OpError); ok {
		_, isSyscall := op.Err.(*os.SyscallError)
		text += fmt.Sprintf(" syscall=%t timeout=%t temporary=%t", isSyscall, op.Timeout(), op.Temporary())
	}
	for _, target := range []error{context.DeadlineExceeded, context.Canceled, os.ErrDeadlineExceeded, net.ErrClosed} {
		if errors.Is(err, target) {
			text += fmt.Sprintf(" is(%v)", target)
		}
	}
	return text
}
