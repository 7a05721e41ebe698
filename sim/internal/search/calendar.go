package search

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file starts runs just before a time of the calendar that the code waits for, such as 02:00 for a nightly job.
// Faults keep their sizes, so the code meets nothing that the space does not allow.

const (
	// horizon reaches the next run of any monthly job. One on the 31st skips the shorter months, so it waits for up to 61 days.
	horizon = 63 * 24 * time.Hour

	mostDates = 3
)

// A calendar has what a search knows about the dates that the code waits for.
type calendar struct {
	isKnown bool
	due     []time.Time   // the earliest first
	lead    time.Duration // by which a run starts before such a date
}

// start returns the date at which a run starts that is to reach the nth of those dates.
func (c *calendar) start(nth int) time.Time {
	start := c.due[nth].Add(-c.lead).Truncate(time.Second)
	if start.Before(arith.UsualDate) {
		return arith.UsualDate
	}
	return start
}

// startOfSeed returns the Date of a random scenario: the start for each date in turn, and then the usual one.
func (c *calendar) startOfSeed(seed uint64) time.Time {
	if nth := int(seed % uint64(len(c.due)+1)); nth < len(c.due) {
		return c.start(nth)
	}
	return time.Time{}
}

// A deadline is the date at which a timer fires or a key expires.
type deadline struct {
	at   time.Time
	line string // that has set the timer; "" for a key
}

// learnDates reports whether a run shows that the code waits for the calendar, so that runs must start at another date.
// Code that has no distant deadline costs no further run.
func (s *Search) learnDates(o *outcome.Outcome) bool {
	if s.calendar.isKnown || o.Failed() || !s.settings.IsService || !o.Scenario.Date.IsZero() {
		return false
	}
	if len(distantDeadlines(o)) == 0 {
		s.calendar.isKnown = o.IsFaultless() // a fault may have kept the code from setting one
		return false
	}
	s.calendar.isKnown = true
	sc := s.FaultFreeScenario(1, 2)
	for _, d := range s.appointments(sc, arith.UsualDate) {
		if isNew := !slices.ContainsFunc(s.calendar.due, d.at.Equal); isNew {
			if len(s.calendar.due) == mostDates || s.isFixedTTL(sc, d) || !s.recurs(sc, d) {
				continue
			}
			s.calendar.due = append(s.calendar.due, d.at)
		}
		s.Coverage.Timers.NoteDate(d.at, d.line)
	}
	s.fitLead()
	return len(s.calendar.due) > 0
}

// fitLead lets runs start so early that the code can take a lock and lose it before its date, and so late that faults go on
// after it. Both depend on the TTLs that are known so far.
func (s *Search) fitLead() {
	if len(s.calendar.due) == 0 {
		return
	}
	sc := s.FaultFreeScenario(1, 2)
	ttl := sc.Lock.TTL
	for _, other := range s.scale.ttls {
		ttl = min(ttl, clock.Duration(other))
	}
	s.calendar.lead = time.Duration(min(target.OutlastingTTLs*ttl, target.FaultsEnd(&sc)/2))
}

// isFixedTTL reports whether a key expires at a round time only because it was set at one, such as the marker of a job that
// runs every 10 s, with a TTL of an hour. A run that starts halfway to that time has no key that expires then.
func (s *Search) isFixedTTL(sc scenario.Scenario, d deadline) bool {
	halfway := d.at.Sub(arith.UsualDate) / 2
	isTooNear := halfway <= time.Duration(target.FaultsEnd(&sc)) // the deadline would no longer count as distant
	if d.line != "" || isTooNear {
		return false
	}
	later := s.deadlinesFrom(sc, arith.UsualDate.Add(halfway).Truncate(time.Second))
	return !slices.ContainsFunc(later, func(other deadline) bool { return other.at.Equal(d.at) })
}

// recurs reports whether the code waits for a further date once that of a deadline has passed. If not, the deadline is
// more likely the end of a fixture, such as a certificate, which no run was meant to reach.
func (s *Search) recurs(sc scenario.Scenario, d deadline) bool {
	after := d.at.Add(time.Minute)
	return slices.ContainsFunc(s.appointments(sc, after), func(next deadline) bool {
		return next.line == d.line && next.at.After(after)
	})
}

// appointments returns the first distant deadlines of a fault-free run that stay the same if it starts a little later. The
// others are a fixed time from now, as for a cache entry or a watchdog.
func (s *Search) appointments(sc scenario.Scenario, start time.Time) (list []deadline) {
	const later = 7 * time.Second // which divides no usual period
	first, second := s.deadlinesFrom(sc, start), s.deadlinesFrom(sc, start.Add(later))
	for i := range min(len(first), len(second)) {
		if first[i].at.Equal(second[i].at) && !slices.Contains(list, first[i]) {
			list = append(list, first[i])
		}
	}
	slices.SortStableFunc(list, func(a, b deadline) int { return a.at.Compare(b.at) })
	return list[:min(len(list), 2*mostDates)]
}

// deadlinesFrom returns the distant deadlines of a run that starts at a date.
func (s *Search) deadlinesFrom(sc scenario.Scenario, start time.Time) []deadline {
	sc.Date = start
	return distantDeadlines(s.try(sc))
}

// distantDeadlines returns the deadlines of a run that lie beyond its faults, and within the horizon.
func distantDeadlines(o *outcome.Outcome) (list []deadline) {
	if o.History == nil {
		return nil
	}
	add := func(sinceStart time.Duration, line string) {
		if time.Duration(target.FaultsEnd(&o.Scenario)) < sinceStart && sinceStart < horizon {
			at := arith.Shifted(arith.UsualDate.Add(sinceStart), o.Scenario.Date)
			list = append(list, deadline{at.Round(time.Second), line})
		}
	}
	for _, timer := range o.Notes.Timers {
		line, _ := callsite.Origin(timer.Stack.Frames())
		add(time.Duration(timer.Due), line)
	}
	for i := range o.History.All {
		if e := &o.History.All[i]; e.Kind == history.Executed && event.KeyTTL(e) > 0 {
			add(time.Duration(e.At)+event.KeyTTL(e), "")
		}
	}
	return list
}
