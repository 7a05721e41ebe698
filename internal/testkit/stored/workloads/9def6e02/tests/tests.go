package tests

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyLease", F: TestBuggyLease},
	{Name: "TestBuggyOnMachinesLock", F: TestBuggyOnMachinesLock},
	{Name: "TestBuggyOnMachinesReset", F: TestBuggyOnMachinesReset},
}

func TestBuggyOnMachinesLock(t *testing.T) { simlock.Test(t, adapter(deleteAny)) }

// The server closes a connection with unread data. That fails only in a scenario with close_resets.
func TestBuggyOnMachinesReset(t *testing.T) {
	server := simtest.Host("api", func(p *sim.Process) {
		listener, err := net.Listen("tcp", ":80")
		for err == nil {
			var conn net.Conn
			if conn, err = listener.Accept(); err == nil {
				time.Sleep(time.Second)
				conn.Close()
			}
		}
	})
	simtest.Check(t, sim.Service().Calm().Nodes(0, 0), func(p *sim.Process) {
		p.Sleep(time.Second)
		conn, err := net.Dial("tcp", "api:80")
		if err != nil {
			return
		}
		defer conn.Close()
		conn.Write([]byte("upload"))
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, syscall.ECONNRESET) {
			p.Fatalf("the upload was reset")
		}
	}, server)
}

// The holder allows for no drift.
func TestBuggyLease(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		stop := p.Clock().Now().Add(10 * time.Second)
		if _, err := acquire(p.Context(), simredis.Client(p, "A"), 10*time.Second); err == nil && p.Clock().Until(stop) > 0 {
			defer p.Critical("export")()
			p.Sleep(p.Clock().Until(stop))
		}
	})
}

func adapter(unlock *redis.Script) simlock.Lock {
	return simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		rdb := simredis.Client(p, "A")
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			owner, err := acquire(ctx, rdb, ttl)
			release := func(ctx context.Context) error { return unlock.Run(ctx, rdb, []string{"lock"}, owner).Err() }
			return simlock.Lease{Release: release}, err
		}}, nil
	}}
}
