package world

import (
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/goruntime/monotonic"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/scenario"
)

// This file makes the times of Process.Clock, and reads them back.
//
// The history has a deadline as a reading: the nanoseconds that the client's clock has counted since the start. Code gets
// what clock.Boottime would give it, which is time.Now of its machine plus the time for which that has been suspended.
// Say a machine starts an hour ahead, and is suspended for 5 s. At 10 s the reading is 10 s, and the date is 1 h 15 s
// after the start. The time carries the reading as its monotonic part, so durations ignore offsets and steps.

// ofClients is the location of the times of Process.Clock.
var ofClients = time.FixedZone("UTC", 0)

// ClockTime returns the time that Process.Clock of a client shows for a reading. Like package time, it counts from the
// date that the wall clock shows at the true time now.
func (w *World) ClockTime(c *cluster.Client, now, reading int64) time.Time {
	epoch := time.Unix(0, arith.Epoch(w.Scenario.Date)).In(ofClients)
	if w.showsBareReadings(c) {
		return epoch.Add(time.Duration(reading))
	}
	date := epoch.Add(time.Duration(c.Wall.At(now))).Add(time.Duration(reading - WallCount(c, now)))
	return monotonic.With(date, w.monotonicOrigin(c)+reading, ofClients)
}

// showsBareReadings reports whether the times of a client's clock are only its readings. The built-in steps need no
// date, and the reading of a wall clock is the date.
func (w *World) showsBareReadings(c *cluster.Client) bool {
	return w.runsSteps || machine.ClockOf(&w.Scenario, c.ID) == scenario.Wall
}

// monotonicOrigin returns the monotonic part of a time at the start of the run. It is the same as for Process.WallClock,
// so that code can compare the times of both clocks.
func (w *World) monotonicOrigin(c *cluster.Client) int64 {
	if w.onMachines() {
		return arith.Epoch(w.Scenario.Date)
	}
	return wallOrigin(c)
}

// clockReading returns the reading at which Process.Clock shows t.
func (p *Process) clockReading(t time.Time) int64 {
	if p.w.showsBareReadings(p.client) {
		return t.UnixNano() - arith.Epoch(p.w.Scenario.Date)
	}
	if count, ok := monotonic.Reading(t); ok {
		return count - p.w.monotonicOrigin(p.client)
	}
	now := p.w.driver.Now()
	suspended := time.Duration(p.client.Reading(now) - WallCount(p.client, now))
	return p.wallReading(t.Add(-suspended))
}

// NoteDateRead notes that code has read the date from a clock of its process. Any goroutine may call it.
func (w *World) NoteDateRead() {
	if !w.runsSteps && !w.clockReads.date.Load() { // to the race detector, each write would order the callers
		w.clockReads.date.Store(true)
	}
}
