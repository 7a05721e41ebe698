package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=all.

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

func TestStrictOnMachinesLease(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) { work(p, "lease", ttl-time.Second) })
}

// The callback stands for one that needs a real descriptor.
func TestCorrectOnMachinesControl(t *testing.T) {
	errNoSocket := errors.New("no socket")
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) (optionErr error) {
		err := c.Control(func(uintptr) { optionErr = errNoSocket })
		return errors.Join(err, optionErr)
	}}
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		conn, err := dialer.DialContext(p.Context(), "tcp", "A:6379")
		if errors.Is(err, errNoSocket) {
			p.Fatalf("%v", err)
		}
		if err == nil {
			conn.Write([]byte("*1\r\n$4\r\nPING\r\n"))
			conn.Close()
		}
	})
}

func TestCorrectDrawnTTL(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		seconds := rapid.IntRange(1, 30).Draw(rt, "seconds")
		space := sim.Drift(10_000 * clock.PPM).TTL(time.Duration(seconds) * time.Second)
		space = space.Factor("0.02").Buffer(2 * time.Millisecond)
		simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), nil)
	})
}
