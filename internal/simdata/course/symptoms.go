package course

import (
	"cmp"
	"regexp"
	"slices"

	"driftlock/internal/simdata/trip"
	"driftlock/sim/history"
)

// This file finds what the code has seen of the faults.

// Symptoms are the errors that disturbed calls have returned, and what their machines have logged next.
type Symptoms struct {
	Failed []*Request // each has a Trip.Error
	Logs   []int      // indexes into the history's, in order
}

// Symptoms returns those of the first few calls that a fault has struck or made fail, and of the first faults of clients.
func (c *Course) Symptoms() (s Symptoms) {
	const most = 3
	isStruck := func(r *Request) bool { return r.Struck }
	hasFailed := func(r *Request) bool { return r.Trip.Error != "" || r.Result == history.Postponed && r.Script == "" }
	disturbed := c.Decisive(most, isStruck)
	if len(disturbed) == 0 {
		disturbed = c.Decisive(most, hasFailed)
	}
	for _, r := range disturbed[:min(most, len(disturbed))] {
		if r.Trip.Error != "" && r.Trip.Failed.At <= c.failure.At && !c.isAfterEnd(r.Trip.Failed) {
			s.Failed = append(s.Failed, r)
		}
		s.addLogs(c, r.Client, r.Sent(), 1) // the code may stop waiting before its library does
		s.addLogs(c, r.Client, cmp.Or(r.Trip.Failed, r.Returned, r.Sent()), most)
	}
	sc := &c.h.Scenario
	for _, f := range sc.Faults[:min(most, len(sc.Faults))] {
		clients, _ := sc.Machines()
		if len(disturbed) == 0 {
			s.addLogs(c, slices.Index(clients, f.On), trip.Instant{At: int64(f.At)}, most)
		}
	}
	slices.Sort(s.Logs)
	s.Logs = slices.Compact(s.Logs)
	return s
}

// isAfterEnd reports whether the time of the run was up at an instant. Connections end then, which is no symptom.
func (c *Course) isAfterEnd(i trip.Instant) bool {
	return c.h.Scenario.Until > 0 && i.At >= int64(c.h.Scenario.Until)
}

// addLogs adds the next lines of a client that differ in more than numbers.
func (s *Symptoms) addLogs(c *Course, client int, from trip.Instant, most int) {
	var shapes []string
	for i, log := range c.h.Logs {
		if len(shapes) == most || log.At > c.failure.At {
			return
		}
		if log.Client != client || log.At < from.At || log.After < from.Step {
			continue
		}
		if shape := Shape(log.Text); !slices.Contains(shapes, shape) {
			shapes, s.Logs = append(shapes, shape), append(s.Logs, i)
		}
	}
}

var number = regexp.MustCompile(`\d+(\.\d+)?`)

// Shape returns what log lines have in common that differ only in numbers.
func Shape(text string) string { return number.ReplaceAllLiteralString(text, "0") }
