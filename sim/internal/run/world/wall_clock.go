package world

import (
	"sync/atomic"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/scenario"

	"github.com/jonboulle/clockwork"
)

// clockReads says whether the code of a run has looked at the date, so that a wrong wall clock could matter to it.
type clockReads struct {
	date atomic.Bool   // see World.NoteDateRead
	wall atomic.Uint64 // a bit for each client; see World.NoteWallRead

	trueTime atomic.Bool // the code has called Process.TrueTime
}

func (r *clockReads) reset() {
	r.date.Store(false)
	r.wall.Store(0)
	r.trueTime.Store(false)
}

// WallClock is documented in package sim.
func (p *Process) WallClock() clockwork.Clock {
	p.w.NoteWallRead(p.client)
	return p.w.driver.WallClock(p)
}

// NoteWallRead notes that the code of a client uses its wall clock. Any goroutine may call it.
func (w *World) NoteWallRead(c *cluster.Client) {
	// To the race detector, each write would order the callers, and hide their own races.
	if bit := uint64(1) << c.ID; w.clockReads.wall.Load()&bit == 0 {
		w.clockReads.wall.Or(bit)
	}
}

func (p *Process) hasCalledWallClock() bool { return p.w.clockReads.wall.Load()&(1<<p.client.ID) != 0 }

// heldReading is reading for Holds, whose caller may have rebuilt a time from a number. Such a time does not show which
// clock it is from.
func (p *Process) heldReading(t time.Time) int64 {
	switch {
	case arith.IsEndless(int64(t.Sub(wallEpoch(p.w.Scenario.Date)))): // such as the year 9999, whose reading would overflow
		return scenario.Never
	case t.Location() == ofClients || isFromWallClock(t) || p.w.onMachines():
		return p.reading(t)
	case p.hasCalledWallClock():
		return p.wallReading(t)
	case p.w.onCoroutines(): // package time is not simulated there
		return p.clockReading(t.Round(0))
	}
	return p.reading(t)
}

// wallReading is reading for a time of WallClock.
func (p *Process) wallReading(t time.Time) int64 {
	return wallReading(p.client, p.w.Scenario.Date, p.w.driver.Now(), t)
}
