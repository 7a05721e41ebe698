package scheduler

import (
	"time"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/callsite"
)

// This file lets the readings of one instant differ, by a nanosecond each.
//
// A timer counts from the latest reading. Otherwise a sleep of a second could take less than a second by its own
// machine's clock, which Go rules out.

// maxTicks bounds how far readings get ahead within one instant, so that no loop reaches a deadline by reading alone.
const maxTicks = 999

type ticks struct {
	ahead   int64 // of the exact clocks
	mono    int64 // the exact one
	wasRead bool  // by the code, at this instant
}

// resetTicks begins an instant. Its first reading is exact, unless that would go back behind the last one.
func (m *Machine) resetTicks(mono int64) {
	m.ticks = ticks{ahead: max(0, m.ticks.mono+m.ticks.ahead-mono), mono: mono}
	m.kernel.DelayTimers(m.ticks.ahead)
}

// ReadsClock implements runtimehook.System. The simulator and the lock get exact readings, so that no deadline of the lock
// moves. Their timers may fire late by the ticks, as all may.
func (sys *system) ReadsClock(holdsMutex bool) (ahead int64, preempts bool) {
	m := sys.machine
	watches := m.watches(fault.AtClock)
	if !watches && m.ticks.ahead == 0 {
		return 0, false
	}
	at := callsite.Point{Call: fault.AtClock, Site: m.Watcher.Site()}
	switch {
	case at.Owner == callsite.Driftlock:
		return 0, false
	case !watches || !at.IsCode():
		return m.ticks.ahead, false
	}
	m.Watcher.ReadsClock()
	if m.ticks.wasRead && m.ticks.ahead < maxTicks && !m.isFrozen() && m.Watcher.Ticks(at) {
		m.ticks.ahead++
		m.kernel.DelayTimers(m.ticks.ahead)
	}
	m.ticks.wasRead = true
	return m.ticks.ahead, !holdsMutex && !at.InTest && m.preempts(at)
}

// isFrozen reports whether the wall clock has stopped. With a tick it would go back at the next instant.
func (m *Machine) isFrozen() bool {
	now := m.scheduler.Now()
	return m.Wall.At(now+2*maxTicks) < m.Wall.At(now)+maxTicks
}

// Ticked returns how far a reading that the caller has just taken is ahead of the exact clock.
func Ticked(reading time.Time) int64 {
	m := Current()
	if m == nil || m.Watcher == nil {
		return 0
	}
	return reading.UnixNano() - m.scheduler.epoch - m.Wall.At(m.scheduler.Now())
}

// Ticks returns how much later a timer fires that the caller sets now.
func Ticks() int64 {
	m := Current()
	if m == nil || m.Watcher == nil {
		return 0
	}
	m.scheduler.Acquire()
	return m.ticks.ahead
}
