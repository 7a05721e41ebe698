package tests

import (
	"crypto/rand"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyStep", F: TestBuggyStep},
	{Name: "TestBuggySemaphore", F: TestBuggySemaphore},
	{Name: "TestBuggyMonthly", F: TestBuggyMonthly},
}

const ttl = 10 * time.Second

// holdFor takes a key, and works until a time has passed since it asked.
func holdFor(p *sim.Process, key string, work time.Duration, mark func() func()) bool {
	ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), work)
	defer cancel()
	if !simredis.Client(p, "A").SetNX(ctx, key, rand.Text(), ttl).Val() || ctx.Err() != nil {
		return false
	}
	defer mark()()
	<-ctx.Done()
	return true
}

// TestBuggyStep leaves enough of its lease for drift, but not for a step of the server's clock.
func TestBuggyStep(t *testing.T) {
	simtest.Check(t, sim.Service().TTL(ttl).Step(time.Second), func(p *sim.Process) {
		holdFor(p, "lock", 9500*time.Millisecond, func() func() { return p.Critical("export") })
	})
}

// TestBuggySemaphore has two slots, and works for longer than a slot lasts.
func TestBuggySemaphore(t *testing.T) {
	simtest.Check(t, sim.Service().TTL(ttl).Clients(3, 3), func(p *sim.Process) {
		for _, slot := range []string{"slot:1", "slot:2"} {
			if holdFor(p, slot, 2*ttl, func() func() { return p.CriticalUpTo("export", 2) }) {
				return
			}
		}
	})
}

// TestBuggyMonthly runs a job without a lock on the 15th of each month, so the search must move the date.
func TestBuggyMonthly(t *testing.T) {
	simtest.Check(t, sim.Service().TTL(ttl), func(p *sim.Process) {
		for {
			now := p.WallClock().Now().UTC()
			due := time.Date(now.Year(), now.Month(), 15, 2, 0, 0, 0, time.UTC)
			if !due.After(now) {
				due = due.AddDate(0, 1, 0)
			}
			if p.Sleep(due.Sub(now)) != nil {
				return
			}
			leave := p.Critical("invoices")
			p.Sleep(time.Second)
			leave()
		}
	})
}
