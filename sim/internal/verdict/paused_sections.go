package verdict

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file says when a pause excuses the overlap of two critical sections. No lock can stop a holder that is paused in the
// middle of its work, but the holder must notice the loss soon afterwards. With a TTL of 10s:
//
//	 2s  c1 enters its section, and is paused at 3s
//	12s  its key expires, and c2 enters the section too. That overlap is excused
//	15s  c1 goes on
//	25s  one TTL later the excuse ends, because c1 must have noticed by now

// pauses returns, in order, the times in which two sections may overlap because one of their machines has been paused.
func (c *Checker) pauses(sections [2]*Lease) (times node.Intervals) {
	for _, s := range sections {
		for _, pause := range c.clients[s.grant.Client].Paused {
			if !(sectionPause{c.sc, s, pause}).excuses() {
				continue
			}
			excused := pause
			if pause.To != scenario.Never {
				excused.To += c.longestTTL(s)
			}
			times = append(times, excused)
		}
	}
	slices.SortFunc(times, func(a, b node.Interval) int { return cmp.Compare(a.From, b.From) })
	return times
}

// A sectionPause is a time in which the machine of a section's client doesn't run.
type sectionPause struct {
	sc      *scenario.Scenario
	section *Lease
	pause   node.Interval
}

func (p sectionPause) excuses() bool {
	if event.IsStrictSection(&p.section.grant) || p.isStrict() || p.isBlackout() {
		return false
	}
	if p.pause.To > event.SectionCalled(&p.section.grant) {
		return true
	}

	// The pause was over before the section began, so the code could have checked its lock. Only a service need not.
	if rules.IsService(p.sc) && !p.sc.Service.NoticesPauses {
		return true
	}
	// Code that leaves at once is no culprit either: it may get into the section before its context ends.
	return p.section.TrustEnds-writeTime <= p.pause.To
}

// isStrict reports whether a strict fault has caused the pause, or a part of it. Such a fault is meant to fail the code.
func (p sectionPause) isStrict() bool {
	return slices.ContainsFunc(p.sc.Faults, func(f scenario.Fault) bool {
		beginsInPause := p.pause.From <= int64(f.At) && int64(f.At) < p.pause.To
		return f.Strict && f.On == p.section.Client && beginsInPause
	})
}

// isBlackout reports whether the pause is a blackout, in which the machine's clocks stop too.
func (p sectionPause) isBlackout() bool {
	return slices.ContainsFunc(p.sc.Faults, func(f scenario.Fault) bool {
		return f.Kind == fault.Blackout && f.On == p.section.Client && p.pause == node.Interval{From: int64(f.At), To: f.End()}
	})
}
