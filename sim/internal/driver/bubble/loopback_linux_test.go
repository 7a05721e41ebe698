package bubble_test

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// This file compares simulated TCP with Linux. It draws steps, and runs them on a machine and on real loopback sockets.

var (
	networks      = rapid.SampledFrom([]string{"tcp", "tcp", "tcp", "tcp4", "tcp6"})
	loopbackHosts = rapid.SampledFrom([]string{"127.0.0.1", "", "::1", "127.0.0.2", "0.0.0.0", "::"})
	dialers       = rapid.SampledFrom([]string{
		"", "", "watched", "from 127.0.0.9", "from ::1", "filtered", "expired", "canceled", "from UDP",
	})
)

// addressSteps draws listens, dials and accepts. Most use one port, so that they meet.
var addressSteps = rapid.Custom(func(t *rapid.T) socketStep {
	ops := []string{"listen", "dial", "accept", "dial", "listen", "dial", "accept", "stop listening", "read", "write", "close"}
	s := socketStep{Op: rapid.SampledFrom(ops).Draw(t, "op")}
	if s.Op != "listen" && s.Op != "dial" {
		s.Nth, s.Size = rapid.IntRange(0, 3).Draw(t, "nth"), 1
		return s
	}
	s.Network, s.Host = networks.Draw(t, "network"), loopbackHosts.Draw(t, "host")
	s.Port = rapid.SampledFrom([]int{0, 0, 0, 1}).Draw(t, "port")
	if s.Op == "dial" {
		s.Dialer = dialers.Draw(t, "dialer")
	}
	triesTwoAddresses := s.Host == "::" && s.Network == "tcp" // a machine tries only one of them
	isWildcard := s.Host == "" || net.ParseIP(s.Host).IsUnspecified()
	if triesTwoAddresses || isWildcard && strings.HasPrefix(s.Dialer, "from") { // Linux would connect to the local address
		s.Dialer = ""
	}
	return s
})

// streamSteps draws what the two ends of a connection do.
var streamSteps = rapid.Custom(func(t *rapid.T) socketStep {
	usual := []string{"write", "read", "write", "read", "close write"} // or most sequences would soon have only closed sockets
	ops := slices.Concat(slices.Repeat(usual, 5), slices.Sorted(maps.Keys(connectionOps)))
	return socketStep{
		Op:   rapid.Permutation(ops).Draw(t, "ops")[0], // SampledFrom would favour the first
		Nth:  rapid.IntRange(0, 1).Draw(t, "end"),
		Size: rapid.SampledFrom([]int{3, 1, 100, 0}).Draw(t, "size"),
	}
})

func TestAddressesAgreeWithLinux(t *testing.T) {
	needLoopback(t)
	rapid.Check(t, func(rt *rapid.T) { compareWithLinux(t, rt, rapid.SliceOfN(addressSteps, 12, 40).Draw(rt, "steps")) })
}

func TestStreamsAgreeWithLinux(t *testing.T) {
	needLoopback(t)
	rapid.Check(t, func(rt *rapid.T) {
		network := rapid.SampledFrom([]string{"tcp", "tcp4"}).Draw(rt, "network")
		connect := []socketStep{
			{Op: "listen", Network: network}, {Op: "dial", Network: network, Host: "127.0.0.1"}, {Op: "accept"},
		}
		compareWithLinux(t, rt, append(connect, rapid.SliceOfN(streamSteps, 12, 40).Draw(rt, "steps")...))
	})
}

// Each way to end a connection is followed by each order of three calls, which a short search would not always draw.
func TestEndsAgreeWithLinux(t *testing.T) {
	needLoopback(t)
	connect := []socketStep{{Op: "listen", Network: "tcp"}, {Op: "dial", Network: "tcp", Host: "127.0.0.1"}, {Op: "accept"}}
	write, closePeer := socketStep{Op: "write", Size: 1}, socketStep{Op: "close", Nth: 1}
	calls := []socketStep{write, {Op: "read", Size: 1}, {Op: "close write"}}
	for _, end := range [][]socketStep{
		{{Op: "reset", Nth: 1}},
		{{Op: "write and reset", Nth: 1}},
		{write, {Op: "write and close", Nth: 1}},
		{write, closePeer}, // with unread data
		{closePeer, write},
		{closePeer},
		{{Op: "close write", Nth: 1}},
		{{Op: "close read"}, {Op: "close write"}, {Op: "write", Nth: 1, Size: 1}},
	} {
		for i := range 27 {
			compareWithLinux(t, t, slices.Concat(connect, end, []socketStep{calls[i%3], calls[i/3%3], calls[i/9]}))
		}
	}
}

type failer interface{ Fatalf(string, ...any) }

// realPaces are tried in turn. Linux delivers over loopback before the system call returns, unless the computer is
// busy. A true difference stays at any pace.
var realPaces = []pace{
	{0, time.Millisecond},
	{2 * time.Millisecond, 20 * time.Millisecond},
	{100 * time.Millisecond, time.Second},
}

func compareWithLinux(t *testing.T, f failer, steps []socketStep) {
	var simulated, actual []string
	sc := scenario.Plain(1, 1)
	sc.Service = &scenario.Service{Recovery: sc.Until / 4, Shutdown: sc.Until / 4, CloseResets: true}
	runWith(t, sc, func(*sim.Process) {
		simulated = runSteps(steps, [2]int{7000, 7001}, pace{time.Millisecond, time.Millisecond})
	})
	if len(simulated) != len(steps) {
		f.Fatalf("the simulated run has ended before its steps")
	}
	for _, p := range realPaces {
		var err error
		if actual, err = runOnLinux(steps, p); err != nil {
			f.Fatalf("%v", err)
		}
		if slices.Equal(simulated, actual) {
			return
		}
	}
	var agreed strings.Builder
	for i, s := range steps {
		if simulated[i] != actual[i] {
			f.Fatalf("\n%s%v\n\tLinux:     %s\n\tsimulated: %s", &agreed, s, actual[i], simulated[i])
		}
		fmt.Fprintf(&agreed, "%v: %s\n", s, actual[i])
	}
}

func runOnLinux(steps []socketStep, p pace) ([]string, error) {
	var ports [2]int
	for i := range ports {
		fd, port, err := reservePort()
		if err != nil {
			return nil, err
		}
		defer syscall.Close(fd)
		ports[i] = port
	}
	return runSteps(steps, ports, p), nil
}

// reservePort binds a socket to a free port of all loopback addresses, and does not listen. The steps can still listen
// there, and the kernel gives the port to no other program. So each dial reaches a socket of this test, or is refused.
func reservePort() (fd, port int, err error) {
	if fd, err = syscall.Socket(syscall.AF_INET6, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0); err != nil {
		return 0, 0, err
	}
	err = errors.Join(
		keepOnLoopback(fd),
		syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_V6ONLY, 0),
		syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1),
		syscall.Bind(fd, &syscall.SockaddrInet6{}),
	)
	at, nameErr := syscall.Getsockname(fd)
	if err = errors.Join(err, nameErr); err != nil {
		syscall.Close(fd)
		return 0, 0, err
	}
	return fd, at.(*syscall.SockaddrInet6).Port, nil
}

func needLoopback(t *testing.T) {
	machines.Need(t)
	l, err := net.Listen("tcp", "[::1]:0")
	testservers.NeedAvailable(t, testservers.Loopback, err)
	l.Close()
	if _, err := runOnLinux(nil, pace{}); errors.Is(err, syscall.EPERM) {
		err = fmt.Errorf("before Linux 5.7, only root can bind a socket to a device: %w", err)
		testservers.NeedAvailable(t, testservers.Loopback, err)
	}
}
