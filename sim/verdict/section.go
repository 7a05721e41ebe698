package verdict

import (
	"fmt"
	"slices"
	"time"

	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// A critical section (Process.Critical) is a lease without a deadline, of a lock that asks no server.

// enter begins a section. Unless its code leaves it, it lasts until its machine crashes or the run ends.
func (c *Checker) enter(e *history.Event) {
	end := c.clients[e.Client].Crashes(e.At, c.h.End)
	c.sections = append(c.sections, Lease{
		Client: c.client(e), Key: c.h.Text(e.Key), Owner: fmt.Sprint("section ", len(c.sections)+1),
		Granted: e.At, TrustEnds: end, ExclusionEnds: end, Deadline: scenario.Never,
		grant: *e, dropped: scenario.Never, inferred: true,
	})
}

// leave ends a section.
func (c *Checker) leave(e *history.Event) {
	s := lastLease(c.sections, func(s *Lease) bool {
		return s.grant.Client == e.Client && s.grant.Proc == e.Proc && s.grant.Nth == e.Nth
	})
	if s != nil && e.At <= s.TrustEnds {
		s.TrustEnds, s.ExclusionEnds, s.dropped, s.Released = e.At, e.At, e.At, true
	}
}

// judgedUntil returns the instant from which a section may overlap with others: the run is over, so that
// nothing renews its lock, or its machine has been paused.
func (c *Checker) judgedUntil(s *Lease) int64 {
	until := int64(c.sc.Until)
	if pausesCount := s.grant.Status == redlock.Done; pausesCount {
		return until
	}
	called := s.grant.Value // during a pause, if package time woke the code
	for _, pause := range c.clients[s.grant.Client].Paused {
		if pause.To > called {
			until = min(until, pause.From)
		}
	}
	return until
}

// overlappingSections finds code that entered a section while other code was in it.
func overlappingSections(c *Checker) {
	var open []*Lease
	for i := range c.sections {
		late := &c.sections[i]
		if late.Granted >= c.judgedUntil(late) {
			continue
		}
		open = slices.DeleteFunc(open, func(s *Lease) bool {
			return min(s.TrustEnds, c.judgedUntil(s)) <= late.Granted
		})
		if j := slices.IndexFunc(open, func(s *Lease) bool { return s.Key == late.Key }); j >= 0 {
			reportOverlap(c, open[j], late)
		}
		open = append(open, late)
	}
}

func reportOverlap(c *Checker, early, late *Lease) {
	v := Violation{
		Invariant: scenario.TwoHolders, At: late.Granted, Key: late.Key, Lease: late, Other: early,
		Margin: time.Duration(late.Granted - early.TrustEnds),
	}
	other := early.Client
	if other == late.Client {
		other = "other code of " + other
	}
	c.broke(v, early.TrustEnds-late.Granted,
		"%s entered the critical section %q at %v, while %s had been in it since %v",
		late.Client, late.Key, late.Granted, other, early.Granted)
}
