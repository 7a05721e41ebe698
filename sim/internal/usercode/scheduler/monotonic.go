package scheduler

import (
	"sync"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/goruntime/monotonic"
)

// WithMonotonic returns t with a monotonic reading: its own, or else its Unix time. Then package time compares it with
// the monotonic clock of a machine, not with the wall clock, unless that machine has another Config.Program.
// The hooks must be enabled.
func WithMonotonic(t time.Time, program int) time.Time {
	reading, ok := monotonic.Reading(t)
	if !ok {
		reading = t.UnixNano()
	}
	return monotonic.With(t, reading, standIn(t.Location(), program))
}

type programZone struct {
	location *time.Location
	program  int
}

// standIns has a *time.Location for each programZone, so that == holds for two readings of one instant.
var standIns sync.Map

func standIn(location *time.Location, program int) *time.Location {
	if program == 0 {
		return location
	}
	key := programZone{location, program}
	found, ok := standIns.Load(key)
	if !ok {
		found, _ = standIns.LoadOrStore(key, any(location).(runtimehook.Zone).InProgram(program))
	}
	return found.(*time.Location)
}

// sharesMonotonic reports whether package time compares t with the machine's monotonic clock.
func (m *Machine) sharesMonotonic(t time.Time) bool {
	program := any(monotonic.Location(t)).(runtimehook.Zone).Program()
	return t != t.Round(0) && (program == 0 || program == m.Program)
}
