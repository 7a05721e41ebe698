// Package monotonic gives a time.Time a monotonic reading of the simulator's choice. Package time has no function for
// that, so this package relies on the layout that the type has had since Go 1.9.
package monotonic

import (
	"time"
	"unsafe" // Deterministic: it converts values, and no address reaches a decision.
)

// fields is the layout of a time.Time that has a monotonic reading.
type fields struct {
	wall     uint64 // a flag, 33 bits of seconds since 1885, 30 bits of nanoseconds
	mono     int64
	location *time.Location
}

// With returns the date of t in a location, with a monotonic reading in nanoseconds. A date before 1885 or after 2157
// has no room for a reading, so With returns t as it is then.
func With(t time.Time, reading int64, location *time.Location) time.Time {
	const hasMonotonic, from1885To1970 = 1 << 63, 2_682_288_000
	seconds := uint64(t.Unix() + from1885To1970)
	if seconds >= 1<<33 {
		return t
	}
	f := fields{hasMonotonic | seconds<<30 | uint64(t.Nanosecond()), reading, location}
	return *(*time.Time)(unsafe.Pointer(&f))
}

// Reading returns the monotonic reading of t, if it has one.
func Reading(t time.Time) (reading int64, ok bool) {
	if t == t.Round(0) {
		return 0, false
	}
	return (*fields)(unsafe.Pointer(&t)).mono, true
}

// Location returns the location that is stored in t. In full simulation that may be a stand-in, which t.Location hides.
func Location(t time.Time) *time.Location { return (*fields)(unsafe.Pointer(&t)).location }
