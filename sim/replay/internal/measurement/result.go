// Package measurement estimates how the clocks of servers run against the local one, stores the
// result, and turns it into a question for package driftfactor.
package measurement

import (
	"math"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
)

// Format identifies a measurement file.
const Format = "driftlock-clocks-1"

// A Result is the content of a measurement file. Rates and offsets are relative to the clock of the
// machine that measured.
type Result struct {
	Format     string         `json:"format"`
	Taken      time.Time      `json:"taken"`
	For        clock.Duration `json:"for"`
	Confidence float64        `json:"confidence"` // of the intervals; those of Estimate are bounds, so 1
	Servers    []Server       `json:"servers"`

	// These are the values of --clock and --clock-error, if "replay measure" was given them.
	StatedClock string          `json:"stated_clock,omitzero"`
	StatedError *clock.Duration `json:"stated_clock_error,omitzero"`
}

// A Server is what was measured at one address.
type Server struct {
	Name        string         `json:"name"`
	RunID       string         `json:"run_id,omitzero"`
	Version     string         `json:"version,omitzero"`
	Rate        Interval       `json:"rate_ppm"`              // how much faster its clock ran, steps aside
	FirstOffset clock.Duration `json:"first_offset,omitzero"` // how far it was ahead at the start
	Offset      clock.Duration `json:"offset"`                // and at the end
	OffsetError clock.Duration `json:"offset_error"`
	Trip        clock.Duration `json:"round_trip"` // the shortest
	Samples     int            `json:"samples"`
	Steps       []Step         `json:"steps,omitempty"`
	Slew        float64        `json:"slew_ppm,omitzero"` // the rate of a stretch that lay outside Rate
	Frozen      clock.Duration `json:"frozen,omitzero"`   // the longest time for which it stood still
	Failed      string         `json:"failed,omitzero"`   // why it could not be measured
	Warnings    []string       `json:"warnings,omitempty"`

	lacksRate bool // the file has no value, so Rate has its worse bound
}

// An Interval is an estimate with its bounds.
type Interval struct {
	Value float64 `json:"value"`
	Low   float64 `json:"low"`
	High  float64 `json:"high"`
}

// atLeast and atMost bound the magnitude of the true value.
func (i Interval) atLeast() float64 { return max(0, i.Low, -i.High) }
func (i Interval) atMost() float64  { return max(math.Abs(i.Low), math.Abs(i.High)) }

// worst returns the bound that is further from 0.
func (i Interval) worst() float64 {
	if math.Abs(i.Low) > math.Abs(i.High) {
		return i.Low
	}
	return i.High
}

// A Step is a jump of a clock.
type Step struct {
	At clock.Duration `json:"at"` // since the start
	By clock.Duration `json:"by"`
}

// Measured returns the servers that could be measured.
func (r *Result) Measured() []Server {
	return slices.DeleteFunc(slices.Clone(r.Servers), func(s Server) bool { return s.Failed != "" })
}

// Distinct is Measured without second addresses of the same server.
func (r *Result) Distinct() (list []Server) {
	names, runIDs := map[string]bool{}, map[string]bool{}
	for _, s := range r.Measured() {
		if !names[s.Name] && !runIDs[s.RunID] {
			names[s.Name], runIDs[s.RunID] = true, s.RunID != ""
			list = append(list, s)
		}
	}
	return list
}

// Is reports whether two addresses are known to be one server.
func (s Server) Is(other Server) bool {
	return s.Name == other.Name || s.RunID != "" && s.RunID == other.RunID
}

// Warnings returns each warning once, after the names of the servers that have it.
func (r *Result) Warnings() (list []string) {
	servers := make(map[string][]string) // by warning
	for _, s := range r.Servers {
		warnings := s.Warnings
		if s.Failed != "" {
			warnings = append([]string{"could not be measured: " + s.Failed}, warnings...)
		}
		for _, w := range warnings {
			if servers[w] == nil {
				list = append(list, w)
			}
			servers[w] = append(servers[w], s.Name)
		}
	}
	for i, w := range list {
		list[i] = strings.Join(servers[w], ", ") + ": " + w
	}
	return list
}

// SlowestTrip returns the round trip to the most distant server.
func (r *Result) SlowestTrip() (most time.Duration) {
	for _, s := range r.Measured() {
		most = max(most, time.Duration(s.Trip))
	}
	return most
}
