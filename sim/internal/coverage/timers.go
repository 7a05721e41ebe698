package coverage

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// timers has, by their line, the long timers that the code has set. The search does not run until they fire, because a
// watchdog looks the same as a job. It reaches only those that wait for a time of the calendar, by moving the date.
type timers struct {
	ByLine  map[string]timerSite `json:"by_line,omitzero"`
	Longest clock.Duration       `json:"longest,omitzero"` // of the runs

	// Dates are the times of the calendar that the code waits for, in order. The search has moved runs to just before them.
	Dates []time.Time `json:"dates,omitzero"`
}

type timerSite struct {
	Wait    clock.Duration `json:"wait,omitzero"`
	Due     int64          `json:"due,omitzero"`     // the earliest true time
	Own     bool           `json:"own,omitzero"`     // the user's code has set it, and no library
	Unfired bool           `json:"unfired,omitzero"` // one was still pending at the end of a run
	Stopped bool           `json:"stopped,omitzero"` // the code has stopped one in a run without faults
	IsMoved bool           `json:"moved,omitzero"`   // it waits for one of the dates, so runs have reached it
}

// NoteDate notes that the search moves runs to just before a date. Line has set a timer for it, or is "".
func (t *timers) NoteDate(at time.Time, line string) {
	t.noteDates(at)
	if line != "" {
		t.note(line, timerSite{Due: math.MaxInt64, IsMoved: true})
	}
}

func (t *timers) noteDates(dates ...time.Time) {
	t.Dates = slices.CompactFunc(slices.SortedFunc(slices.Values(slices.Concat(t.Dates, dates)), time.Time.Compare), time.Time.Equal)
}

// movedDate says to which dates the search has moved its runs, if to any.
func (t *timers) movedDate() (r prose.Remarks) {
	var dates []string
	for _, at := range t.Dates {
		dates = append(dates, at.Format(time.DateTime))
	}
	r.AddIf(dates != nil, "moved to just before %s UTC, which the code waits for", strings.Join(dates, " and "))
	return r
}

func (t *timers) add(o *outcome.Outcome) {
	t.Longest = max(t.Longest, o.Scenario.Until)
	for _, timer := range o.Notes.Timers {
		line, own := callsite.Origin(timer.Stack.Frames())
		t.note(line, timerSite{
			Wait: clock.Duration(timer.Wait), Due: timer.Due, Own: own,
			Unfired: timer.Unfired, Stopped: !timer.Unfired && o.IsFaultless(),
		})
	}
}

func (t *timers) join(other *timers) {
	t.Longest = max(t.Longest, other.Longest)
	t.noteDates(other.Dates...)
	for line, site := range other.ByLine {
		t.note(line, site)
	}
}

func (t *timers) note(line string, site timerSite) {
	if t.ByLine == nil {
		t.ByLine = map[string]timerSite{}
	}
	known, isKnown := t.ByLine[line]
	if isKnown && known.Due <= site.Due {
		site.Wait, site.Due = known.Wait, known.Due
	}
	site.Unfired, site.Stopped = site.Unfired || known.Unfired, site.Stopped || known.Stopped
	site.IsMoved = site.IsMoved || known.IsMoved
	t.ByLine[line] = site
}

// An unfiredTimer is one that no run has reached.
type unfiredTimer struct {
	line   string
	wait   clock.Duration
	length clock.Duration // of a run that would reach it
}

func (t unfiredTimer) String() string {
	return fmt.Sprintf("the timer of %s at %s, which never fired", arith.Span(t.wait), t.line)
}

// unfired returns the timers that no run has reached. Those of libraries count only if the caller asks for them, because
// many libraries keep one for their connections.
func (t *timers) unfired(withLibraries bool) (list []unfiredTimer) {
	for _, line := range slices.Sorted(maps.Keys(t.ByLine)) {
		site := t.ByLine[line]
		isPending := site.Unfired && !site.Stopped && !site.IsMoved
		wouldFireLater := isPending && site.Due > int64(t.Longest)
		counts := line != "" && (site.Own || withLibraries)
		if !wouldFireLater || !counts {
			continue
		}
		length := prose.RoundUp(clock.Duration(site.Due) + site.Wait/50) // on a clock that may be slow
		if length > scenario.MaxSpan/2 || length < 0 {
			continue // it stands for "never"
		}
		list = append(list, unfiredTimer{line, site.Wait, length})
	}
	return list
}

// LengthForTimers returns how long a run must be for all timers to fire that no run has reached, or 0 if there are none.
func (t *timers) LengthForTimers() (length clock.Duration) {
	for _, timer := range t.unfired(true) {
		length = max(length, timer.length)
	}
	return length
}
