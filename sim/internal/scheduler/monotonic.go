package scheduler

import (
	"time"
	"unsafe"
)

// timeFields is the layout of time.Time in the versions of Go that package overlay knows.
type timeFields struct {
	wall     uint64 // a flag, 33 bits of seconds since 1885, 30 bits of nanoseconds
	mono     int64
	location *time.Location
}

// WithMonotonic returns t with its Unix time as a monotonic reading. Then package time compares it with
// the monotonic clock of a machine, not with the wall clock. The hooks must be enabled.
func WithMonotonic(t time.Time) time.Time {
	const hasMonotonic, from1885To1970 = 1 << 63, 2_682_288_000
	seconds := uint64(t.Unix() + from1885To1970)
	if seconds >= 1<<33 {
		return t
	}
	fields := timeFields{hasMonotonic | seconds<<30 | uint64(t.Nanosecond()), t.UnixNano(), t.Location()}
	return *(*time.Time)(unsafe.Pointer(&fields))
}
