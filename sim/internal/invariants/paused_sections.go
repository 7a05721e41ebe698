package invariants

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history/event"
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

// pauseExcuses calculates those times.
type pauseExcuses struct {
	input              // has the history (h), its scenario (sc), and the machines (clients, nodes)
	verdict  *Verdict  // has the keys' lifetimes and TTLs
	keyLog   *keyLog   // knows who has set a key
	lockKeys *lockKeys // knows which keys are locks
}

// times returns, in order, the times in which two sections may overlap because one of their machines has been paused.
func (x *pauseExcuses) times(sections [2]*Lease) (times node.Intervals) {
	for _, s := range sections {
		for _, pause := range x.clients[s.grant.Client].Paused {
			if !(sectionPause{x.sc, s, pause}).excuses() {
				continue
			}
			excused := pause
			if pause.To != scenario.Never {
				excused.To += x.longestTTL(s)
			}
			times = append(times, excused)
		}
	}
	slices.SortFunc(times, func(a, b node.Interval) int { return cmp.Compare(a.From, b.From) })
	return times
}

// longestTTL returns the longest TTL that the lock of a section may have. If it was entered without a known lock, a key
// that outlives half of the time of faults is none, because that time is drawn to fit those.
func (x *pauseExcuses) longestTTL(s *Lease) int64 {
	var known int64
	for i := range x.verdict.KeyLifetimes {
		b := &x.verdict.KeyLifetimes[i]
		existsAtEntry := b.From <= s.Granted && s.Granted < b.To
		if existsAtEntry && x.keyLog.origin(b).Client == s.grant.Client && x.lockKeys.isLock(b.set.Key) {
			known = max(known, b.longestTTL)
		}
	}
	if known > 0 {
		return known
	}
	longest := int64(x.sc.Lock.TTL)
	for _, ttl := range x.verdict.TTLs {
		if int64(ttl) <= rules.RecoveryFrom(x.sc)/2 {
			longest = max(longest, int64(ttl))
		}
	}
	return longest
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
