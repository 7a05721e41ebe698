package scheduler

import (
	"sync"
	"time"
	"unsafe"

	"driftlock/internal/overlay/hooks"
)

// timeFields is the layout of time.Time in the versions of Go that package overlay knows.
type timeFields struct {
	wall     uint64 // a flag, 33 bits of seconds since 1885, 30 bits of nanoseconds
	mono     int64
	location *time.Location
}

// WithMonotonic returns t with its Unix time as a monotonic reading. Then package time compares it with
// the monotonic clock of a machine, not with the wall clock, unless that machine has another Config.Program.
// The hooks must be enabled.
func WithMonotonic(t time.Time, program int) time.Time {
	const hasMonotonic, from1885To1970 = 1 << 63, 2_682_288_000
	seconds := uint64(t.Unix() + from1885To1970)
	if seconds >= 1<<33 {
		return t
	}
	fields := timeFields{hasMonotonic | seconds<<30 | uint64(t.Nanosecond()), t.UnixNano(), standIn(t.Location(), program)}
	return *(*time.Time)(unsafe.Pointer(&fields))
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
		found, _ = standIns.LoadOrStore(key, any(location).(hooks.Zone).InProgram(program))
	}
	return found.(*time.Location)
}

// sharesMonotonic reports whether package time compares t with the machine's monotonic clock.
func (m *Machine) sharesMonotonic(t time.Time) bool {
	program := any((*timeFields)(unsafe.Pointer(&t)).location).(hooks.Zone).Program()
	return t != t.Round(0) && (program == 0 || program == m.Program)
}
