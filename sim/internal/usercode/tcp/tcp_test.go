package tcp

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

const (
	ms  = clock.Duration(time.Millisecond)
	sec = clock.Duration(time.Second)
)

// A link is c1 and c2, between which a segment takes a millisecond.
type link struct {
	*Network
	atRest []func()
}

func newLink(cuts ...network.Cut) *link {
	c := &cluster.Cluster{Scenario: scenario.Plain(2, 1)}
	path := network.Path{Delay: network.Delay{Min: ms}}
	c.Scenario.Network, c.Scenario.Until = network.Config{Request: path, Reply: path, Cuts: cuts}, 3600*sec
	c.History.Most = 10_000
	c.Reset()
	l := new(link)
	l.Network = New(c, func(f func()) { l.atRest = append(l.atRest, f) })
	return l
}

func (l *link) runUntil(at clock.Duration) {
	for c := l.cluster; ; c.Deliver() {
		for ; len(l.atRest) > 0; l.atRest = l.atRest[1:] {
			l.atRest[0]()
		}
		if c.Next().At > int64(at) {
			c.Advance(int64(at))
			return
		}
	}
}

func (l *link) dial() *Socket {
	return l.Dial(l.cluster.Clients[0], 1, net.TCPAddr{}, net.TCPAddr{IP: IP(1), Port: 80}, "c2:80")
}

// connect returns both ends of a connection, at 10 ms.
func (l *link) connect(t *testing.T) (client, server *Socket) {
	t.Helper()
	listener, err := l.Listen(l.cluster.Clients[1], "tcp", net.TCPAddr{Port: 80})
	if err != nil {
		t.Fatal(err)
	}
	client = l.dial()
	l.runUntil(10 * ms)
	if connected, err := client.Connected(); !connected {
		t.Fatalf("not connected: %v", err)
	}
	return client, listener.Accept()
}

// expect checks what a socket can read at some time.
func (l *link) expect(t *testing.T, s *Socket, at clock.Duration, want string, wantErr error) {
	t.Helper()
	l.runUntil(at)
	b := make([]byte, 100)
	if n, err := s.Read(b, false); string(b[:n]) != want || err != wantErr {
		t.Errorf("at %v: read %q, %v; want %q, %v", at, b[:n], err, want, wantErr)
	}
}

func cut(at, lasts clock.Duration) network.Cut {
	return network.Cut{From: []string{"c1"}, To: []string{"c2"}, At: at, For: lasts}
}

func TestDataAndThenTheEnd(t *testing.T) {
	l := newLink()
	client, server := l.connect(t)
	client.Write([]byte("hello"))
	client.Close()
	l.expect(t, server, 10*ms, "", syscall.EAGAIN)
	l.expect(t, server, 11*ms, "hello", nil)
	l.expect(t, server, 11*ms, "", io.EOF)
}

func TestClosedPortRefuses(t *testing.T) {
	l := newLink()
	s := l.dial()
	l.runUntil(2 * ms)
	if _, err := s.Connected(); err != syscall.ECONNREFUSED {
		t.Errorf("the dial gives %v", err)
	}
}

func TestPortIsTakenUntilClose(t *testing.T) {
	l := newLink()
	c, port := l.cluster.Clients[0], net.TCPAddr{Port: 80}
	first, _ := l.Listen(c, "tcp", port)
	_, whileOpen := l.Listen(c, "tcp", port)
	first.Close()
	if _, afterwards := l.Listen(c, "tcp", port); !errors.Is(whileOpen, syscall.EADDRINUSE) || afterwards != nil {
		t.Errorf("got %v, and after Close %v", whileOpen, afterwards)
	}
}

// The data is sent again after 0.2, 0.6 and 1.4 s, also by a socket that is closed.
func TestRetransmissionBacksOff(t *testing.T) {
	l := newLink(cut(10*ms, sec))
	client, server := l.connect(t)
	client.Write([]byte("late"))
	client.Close()
	l.expect(t, server, 1410*ms, "", syscall.EAGAIN)
	l.expect(t, server, 1411*ms, "late", nil)
}

func TestRetransmissionGivesUp(t *testing.T) {
	l := newLink(cut(10*ms, 0))
	client, _ := l.connect(t)
	client.Write([]byte("lost"))
	l.expect(t, client, 600*sec, "", syscall.EAGAIN)
	l.expect(t, client, 1000*sec, "", syscall.ETIMEDOUT)
}

func TestLateDataHoldsUpWhatFollows(t *testing.T) {
	l := newLink()
	client, server := l.connect(t)
	client.Disturb(scenario.Aimed{Kind: scenario.LateRequest, For: sec})
	client.Write([]byte("a"))
	client.Write([]byte("b"))
	l.expect(t, server, sec, "", syscall.EAGAIN)
	l.expect(t, server, 1010*ms, "ab", nil)
}

func TestLostReplyTakesItsConnection(t *testing.T) {
	l := newLink()
	client, server := l.connect(t)
	client.Disturb(scenario.Aimed{Kind: scenario.LostReply})
	client.Write([]byte("request"))
	l.expect(t, server, 11*ms, "request", nil)
	server.Write([]byte("reply"))
	l.expect(t, client, 20*ms, "", syscall.ECONNRESET)
}

func TestCloseWithUnreadDataResets(t *testing.T) {
	for resets, want := range map[bool]error{true: syscall.ECONNRESET, false: io.EOF} {
		l := newLink()
		l.cluster.Scenario.Service = &scenario.Service{CloseResets: resets}
		client, server := l.connect(t)
		client.Write([]byte("upload"))
		l.runUntil(20 * ms)
		server.Write([]byte("no"))
		l.runUntil(20 * ms)
		server.Close()
		l.expect(t, client, 30*ms, "no", nil)
		l.expect(t, client, 30*ms, "", want)
	}
}

func TestResetOfACloseFollowsTheData(t *testing.T) {
	l := newLink()
	client, server := l.connect(t)
	client.Disturb(scenario.Aimed{Kind: scenario.LateRequest, For: sec})
	client.Write([]byte("a"))
	client.Write([]byte("b"))
	client.SetLinger(0)
	client.Close()
	l.expect(t, server, 2*sec, "ab", nil)
	l.expect(t, server, 2*sec, "", syscall.ECONNRESET)
	l.expect(t, server, 2*sec, "", io.EOF)
}
