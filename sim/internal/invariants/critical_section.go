package invariants

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// A critical section (Process.Critical) is a lease without a deadline, of a lock that asks no server.

// Sections returns the critical sections of a run, whether or not their lock is known.
func Sections(v *Verdict) []Lease { return v.sections }

// A sectionLog follows the critical sections of one history.
type sectionLog struct {
	input                         // has the history (h), its scenario (sc), and the machines (clients, nodes)
	verdict *Verdict              // gets the sections
	index   map[event.Section]int // into Verdict.sections
}

// enter begins a section. Unless its code leaves it, it lasts until its machine crashes or the run ends.
func (log *sectionLog) enter(e *history.Event) {
	end := log.clients[e.Client].FirstCrash(e.At, log.h.End)
	if log.index == nil {
		log.index = map[event.Section]int{}
	}
	log.index[event.SectionOf(e)] = len(log.verdict.sections)
	log.verdict.sections = append(log.verdict.sections, Lease{
		Client: log.client(e), Key: log.h.Text(e.Key), Owner: fmt.Sprint("section ", len(log.verdict.sections)+1),
		Granted: e.At, TrustEnds: end, ExclusionEnds: end, Deadline: scenario.Never,
		grant: *e, dropped: scenario.Never, inferred: true,
	})
}

func (log *sectionLog) leave(e *history.Event) {
	i, isKnown := log.index[event.SectionOf(e)]
	if isKnown && e.At <= log.verdict.sections[i].TrustEnds {
		s := &log.verdict.sections[i]
		s.TrustEnds, s.ExclusionEnds, s.dropped, s.Released = e.At, e.At, e.At, true
	}
}

// endSections ends those of a program that has been shut down.
func (log *sectionLog) endSections(e *history.Event) {
	for i := 0; log.exits(e) && i < len(log.verdict.sections); i++ {
		if s := &log.verdict.sections[i]; s.grant.Client == e.Client && e.At < s.TrustEnds {
			s.TrustEnds, s.ExclusionEnds = e.At, e.At
		}
	}
}

// overlapBegins returns the first instant at which two sections overlap without an excuse. That is when the second
// begins, or when an excuse ends.
func overlapBegins(c *Checker, early, late *Lease) (at int64, found bool) {
	both, instants := [2]*Lease{early, late}, []int64{late.Granted}
	for _, pause := range c.pauses.times(both) {
		if late.Granted < pause.To && pause.To < min(early.TrustEnds, late.TrustEnds) {
			instants = append(instants, pause.To)
		}
	}
	for _, at := range slices.Sorted(slices.Values(instants)) {
		if !c.isExcused(scenario.TwoHolders, suspect{sections: both, from: at}) {
			return at, true
		}
	}
	return 0, false
}

// overlappingSections finds code that was in a section while more code was in it than its limit allows.
func overlappingSections(c *Checker) {
	pools := newPools(c.h, c.sections)
	for i := range c.sections {
		late := &c.sections[i]
		open := pools[late.Key].enter(late)
		var excused event.ExcusedOverlaps // an entry counts once, however many are inside
		for _, early := range open {
			at, found := overlapBegins(c, early, late)
			crowd := crowdAt(c, max(at, late.Granted), early, late, open)
			if len(crowd.sections) <= crowd.limit {
				continue
			}
			if found {
				c.Violations = append(c.Violations, crowdViolation(c, crowd, at))
				break
			}
			if late.Granted < int64(c.sc.Until) { // before the end of the run, only a pause is an excuse
				excused.Paused = 1
				noteLateWork(c, crowd)
			} else {
				excused.AfterEnd = 1
			}
		}
		c.unchecked.Overlaps.Add(excused)
	}
}

// A crowd is some sections of one name that are open at once. The first two are the pair that is being judged, of which
// the second began last.
type crowd struct {
	sections []*Lease
	limit    int // the smallest that one of them has
}

func (cr *crowd) add(s *Lease, limit int) {
	cr.sections = append(cr.sections, s)
	cr.limit = min(cr.limit, limit)
}

// crowdAt returns two sections, and those others that are open at an instant without the excuse of a pause. It stops
// as soon as they are too many.
func crowdAt(c *Checker, at int64, early, late *Lease, open []*Lease) crowd {
	cr := crowd{limit: math.MaxInt}
	cr.add(early, event.SectionLimit(c.h, &early.grant))
	cr.add(late, event.SectionLimit(c.h, &late.grant))
	for _, s := range open {
		if len(cr.sections) > cr.limit {
			break
		}
		isOpen := s != early && at < s.TrustEnds
		if isOpen && !c.isExcused(scenario.TwoHolders, suspect{sections: [2]*Lease{s, s}, from: at}) {
			cr.add(s, event.SectionLimit(c.h, &s.grant))
		}
	}
	return cr
}

// crowdViolation returns the violation of a crowd that is too large, without an excuse from some instant on.
func crowdViolation(c *Checker, cr crowd, at int64) Violation {
	late := cr.sections[1]
	others := slices.Delete(slices.Clone(cr.sections), 1, 2)
	early := slices.MinFunc(others, func(a, b *Lease) int { return cmp.Compare(a.TrustEnds, b.TrustEnds) }) // its end makes room
	v := Violation{
		Invariant: scenario.TwoHolders, At: at, Key: late.Key, Lease: late, Other: early,
		Margin: time.Duration(late.Granted - early.TrustEnds),
	}
	other := early.Client
	if other == late.Client {
		other = "other code of " + other
	}
	still := ""
	if at > late.Granted {
		still = fmt.Sprintf(". Both were still in it at %v, a TTL after the pause", arith.Near(at, at))
	}
	if cr.limit > 1 {
		still += fmt.Sprintf(". That makes %d holders, and %d are allowed", len(cr.sections), cr.limit)
	}
	return c.describe(v, early.TrustEnds-late.Granted,
		"%s entered the critical section %q at %v, while %s had been in it since %v%s",
		late.Client, late.Key, late.Granted, other, early.Granted, still)
}
