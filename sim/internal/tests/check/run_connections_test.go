package check_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestWriteWaitsForItsReader(t *testing.T) {
	onMachines(t)
	sends := func(size int) sim.Workload {
		return func(p *sim.Process) {
			conn, err := net.Dial("tcp", "slow:7000")
			if err != nil {
				p.Fatalf("%v", err)
			}
			defer conn.Close()
			conn.SetWriteDeadline(time.Now().Add(time.Second))
			n, err := conn.Write(make([]byte, size))
			if err == nil {
				return
			}
			conn.SetWriteDeadline(time.Time{})
			rest, _ := conn.Write(make([]byte, size-n))
			p.Fatalf("%v after %d bytes; %d more by %v", err, n, rest, p.TrueTime().Round(time.Second))
		}
	}
	slow := simtest.Host("slow", func(p *sim.Process) {
		l, _ := net.Listen("tcp", ":7000")
		conn, _ := l.Accept()
		time.Sleep(5 * time.Second)
		io.Copy(io.Discard, conn)
	})
	calm := oneClient().Calm()
	check(t, calm, 0, sends(1<<20), slow).passes(t)
	check(t, calm, 0, sends(11<<20), slow).fails(t, "i/o timeout after 10485760 bytes; 1048576 more by 5s")
	check(t, calm.SocketBuffers(1000, 1000), 0, sends(3500), slow).fails(t, "after 1000 bytes; 2500 more by 5s")
}

// A sender that awaits no reply learns of a silence from TCP, after a quarter of an hour.
func TestSilentConnectionTimesOut(t *testing.T) {
	onMachines(t)
	sender := asksEcho(func(_ context.Context, conn net.Conn) error {
		_, err := conn.Write([]byte("line"))
		return err
	})
	collector := simtest.Host("echo", func(p *sim.Process) {
		var last time.Duration
		p.Eventually("lines arrive", func() error {
			if p.TrueTime()-last > 30*time.Second {
				return errors.New("not lately")
			}
			return nil
		})
		l, _ := net.Listen("tcp", ":7000")
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				for _, err := conn.Read(make([]byte, 4)); err == nil; _, err = conn.Read(make([]byte, 4)) {
					last = p.TrueTime()
				}
			}()
		}
	})
	r := check(t, oneClient().Durable().With("silence"), 0, sender, collector)
	r.passes(t, "but it did after 16m", "!no-evidence")
}
