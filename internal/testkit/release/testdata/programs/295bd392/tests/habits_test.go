package tests

// These tests are correct, although a stricter rule for a pass could easily fail them.

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/rueidis"
)

const ttl = 10 * time.Second

// A log shipper gets no reply.
func TestCorrectOnMachinesOneWay(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		p.Sleep(time.Second)
		if c, err := net.DialTimeout("tcp", "logs:514", time.Second); err == nil {
			io.WriteString(c, "started\n")
			c.Close()
		}
	}, simtest.Sometimes("stored"), simtest.Host("logs", func(p *sim.Process) {
		l, _ := net.Listen("tcp", ":514")
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				if b, _ := io.ReadAll(c); len(b) > 0 {
					p.Reached("stored")
				}
			}()
		}
	}))
}

// The purpose is that a bad token is always refused.
func TestCorrectOnMachinesRefused(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		p.Sleep(time.Second)
		if res, err := (&http.Client{Timeout: time.Second}).Get("http://api/"); err == nil {
			if res.Body.Close(); res.StatusCode == 200 {
				p.Fatalf("admitted")
			}
		}
	}, simtest.HTTPHost("api", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(401) })
	}))
}

// rueidis asks for the slots, and takes the error to mean a standalone server.
func TestCorrectOnMachinesRueidisTwoKeys(t *testing.T) {
	simtest.Check(t, sim.Service().Calm(), func(p *sim.Process) {
		c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"A:6379"}, RingScaleEachConn: 4})
		if err != nil {
			p.Fatalf("%v", err)
		}
		defer c.Close()
		c.Do(p.Context(), c.B().Mget().Key("a", "b").Build())
	})
}

// The assertion comes after the last check.
func TestCorrectOnMachinesAssertionInSection(t *testing.T) {
	panics := 0
	defer func() { t.Log("panics:", panics) }()
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		stop := p.Clock().Now().Add(ttl - time.Second)
		if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Val() && p.Clock().Until(stop) > 0 {
			defer p.Critical("work")()
			if p.Clock().Until(stop) < 0 && p.Context().Err() == nil {
				panics++
				panic("too late")
			}
			p.Sleep(p.Clock().Until(stop))
		}
	})
}

// twoSites has one lease. A second call site works only after an error of the first try.
func twoSites(second string) sim.Workload {
	return func(p *sim.Process) {
		try := func(name string) error {
			stop := p.Clock().Now().Add(ttl - time.Second)
			ok, err := simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Result()
			if left := p.Clock().Until(stop); ok && left > 0 {
				defer p.Critical(name)()
				p.Sleep(left)
			}
			return err
		}
		if try("export") != nil && p.Sleep(2*ttl) == nil {
			try(second)
		}
	}
}

func TestCorrectOnMachinesTwoSites(t *testing.T) {
	simtest.Check(t, sim.Service(), twoSites("export"), simtest.MinMargin(100*time.Millisecond))
}

// A marker is kept for five minutes, which is far longer than any retry takes beside a lock of 10 s.
func dedupe(p *sim.Process) {
	rdb, sent := simredis.Client(p, "A"), p.Shared("sent", func() any { return new(int) }).(*int)
	if rdb.SetNX(p.Context(), "sent:order", 1, 5*time.Minute).Val() {
		if *sent++; *sent > 1 {
			p.Fatalf("sent twice")
		}
	}
}

func locked(p *sim.Process) {
	if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Val() {
		dedupe(p)
	}
}

func TestCorrectOnMachinesMarkerBesideLock(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), locked, simtest.LockKeys("lock"))
}
