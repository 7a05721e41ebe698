package search

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/scenario"
)

// This file fits the length of runs and faults to the TTLs that the code uses. A space without a TTL guesses one at first, say
// 10s. If the first run shows SET lock NX EX 300, no pause of that scenario outlasts the lease, and the run may end before its
// first holder. So the search learns the TTL of 5 minutes, and draws that scenario and all later ones for it.

// maxTTLs is for how many TTLs scenarios are drawn. Code that adds jitter to a TTL has no end of them.
const maxTTLs = 8

// A timeScale is what the runs so far have shown about the durations of the code.
type timeScale struct {
	settings    space.Settings // of the search's space
	hasWorkload bool
	hasLockKeys bool // the test has named the keys of its lock
	keepsTTL    bool // scenarios keep the TTL of their space, as those of a property do

	ttls        []time.Duration // in the order in which runs have shown them
	usesLock    bool            // the code has used p.Lock
	longestWait clock.Duration  // see learnWait
}

// Learn notes what a run has shown about the code, and reports whether scenarios must be drawn anew for that.
func (s *Search) Learn(o *outcome.Outcome) bool {
	if s.learnDates(o) { // before the TTLs, which may be the time until such a date
		return true
	}
	hasNewLoop := s.learnSpinLoop(o)

	hadBuffer := s.scale.hasBuffer()
	newTTLs := s.scale.learnTTLs(o, len(s.calendar.due) > 0)
	for _, ttl := range newTTLs {
		s.noteLongKey(o.History, ttl)
	}
	if len(newTTLs) > 0 {
		s.fitLead()
	}
	hasLongerWait := s.scale.learnWait(o)
	hasNewScale := len(newTTLs) > 0 || hasLongerWait || s.scale.hasBuffer() != hadBuffer

	hasNewStartUp := s.learnStartUp(o)
	return hasNewLoop || hasNewScale || hasNewStartUp
}

// learnSpinLoop notes the first loop of a service that spins until the clock moves, and reports whether the run has shown it.
func (s *Search) learnSpinLoop(o *outcome.Outcome) bool {
	if s.spinsIn != "" || o.Notes.Loop == nil || o.Failed() || !s.settings.IsService {
		return false
	}
	s.spinsIn = o.Notes.Loop.SpinsIn
	return s.spinsIn != ""
}

// learnTTLs adds the new TTLs of a run, and returns them. HasSchedule says that the code runs jobs at fixed dates.
func (t *timeScale) learnTTLs(o *outcome.Outcome, hasSchedule bool) (added []time.Duration) {
	t.usesLock = t.usesLock || o.Has(history.Wanted)
	for _, ttl := range t.ttlsOf(o, hasSchedule) {
		if slices.Contains(t.ttls, ttl) {
			continue
		}
		// Beyond the limit, a TTL still counts if runs would be too short for it.
		if len(t.ttls) < maxTTLs || ttl/2 > slices.Max(t.ttls) {
			t.ttls = append(t.ttls, ttl)
			added = append(added, ttl)
		}
	}
	return added
}

// ttlsOf returns the TTLs of a run that scenarios should fit.
func (t *timeScale) ttlsOf(o *outcome.Outcome, hasSchedule bool) []time.Duration {
	if t.keepsTTL {
		return nil
	}
	ttls := timeline.LockTTLs(o.History, &o.Verdict)
	if len(ttls) > 0 || t.usesLock || t.hasLockKeys {
		return ttls
	}
	// A long-lived key of a scheduled job likely records that the job has run. Faults of that length would be of no use.
	isOfMarker := func(ttl time.Duration) bool { return hasSchedule && ttl > notes.LongestLease }
	return slices.DeleteFunc(slices.Clone(likelyTTLs(o)), isOfMarker)
}

// learnWait notes the longest wait of code that may have a lease in a fake, whose TTL no run shows. It reports whether runs
// get longer by that. The wait may as well be that of a watchdog, so no fault grows with it.
func (t *timeScale) learnWait(o *outcome.Outcome) bool {
	if t.settings.HasTTL || len(t.ttls) > 0 {
		return false
	}
	if o.Failed() || !t.settings.IsService || event.FakeCalls(o.History) == nil {
		return false
	}
	before := t.longestWait
	t.longestWait = max(before, longestTimer(&o.Notes, notes.LongestLease))
	hasDoubled := t.longestWait > 2*before // or else each small increase would repeat a run
	return hasDoubled && t.outlasting(o.Scenario).Until > o.Scenario.Until
}

// longestTimer returns the longest wait for a timer in a run, of those that are no longer than most.
func longestTimer(run *notes.Notes, most time.Duration) clock.Duration {
	var longest time.Duration
	note := func(wait time.Duration) {
		if wait <= most {
			longest = max(longest, wait)
		}
	}
	for _, waits := range run.TimerWaits { // Deterministic: only the longest counts
		for _, w := range waits {
			note(time.Duration(w.To - w.From))
		}
	}
	for _, timer := range run.Timers {
		if _, isOwn := callsite.Origin(timer.Stack.Frames()); isOwn && timer.Unfired {
			note(timer.Wait)
		}
	}
	return clock.Duration(longest)
}

// outlasting lengthens a scenario, so that three clients, one after another, get through the longest wait.
func (t *timeScale) outlasting(sc scenario.Scenario) scenario.Scenario {
	return t.settings.Lengthen(sc, 3*t.longestWait)
}

// Lengthened returns the ruling of a longer run if the code's waits call for one, and otherwise the ruling that has passed. It is
// for a property. It learns no TTL, because the faults would grow with that.
func Lengthened(j judge.Judge, sp space.Space, passed judge.Ruling) judge.Ruling {
	s := New(j, sp, Config{})
	if !s.scale.learnWait(passed.Final) {
		return passed
	}
	longer := j.Rule(s.scale.outlasting(passed.Final.Scenario), judge.OwnFaults, judge.How{})
	if longer.Final.IsDropped {
		return passed
	}
	return longer
}

// likelyTTLs returns the TTLs of keys that were set as locks are, for code that has not named its lock. The guess
// decides only the time scale of the scenarios, never a verdict.
//
// SET NX is the clearest sign. Without it, marked work may rest on a key that got its TTL in another way, such as
// the hash or the sorted set of a script. A long TTL makes each run long, so it counts only if there is no other, and
// clients compete for a key.
func likelyTTLs(o *outcome.Outcome) []time.Duration {
	v := &o.Verdict
	short := slices.DeleteFunc(slices.Clone(v.TTLs), func(ttl time.Duration) bool { return ttl > notes.LongestLease })
	switch marksWork := len(v.Leases) > 0; {
	case len(short) > 0 || !marksWork:
		return short
	case o.Notes.LateTTLs[0] > 0: // either may be the lease, and the other a rate limit or a cache
		return o.Notes.LateTTLs[:]
	case coverage.AsksAgain(o.History):
		return v.TTLs
	}
	return nil
}

// noteLongKey remembers a key that has stretched the runs by its TTL, for the summary.
func (s *Search) noteLongKey(h *history.History, ttl time.Duration) {
	if ttl <= notes.LongestLease || s.settings.HasTTL {
		return
	}
	for i := range h.All {
		if e := &h.All[i]; e.Kind == history.Executed && event.KeyTTL(e) == ttl {
			s.Coverage.Locks.LongKey = fmt.Sprintf("%q lives for %s", target.NamePattern(h.Text(e.Key)), arith.Span(clock.Duration(ttl)))
			return
		}
	}
}

// hasBuffer reports whether clocks use up a drift buffer besides the factor. In a service they do only if the code takes our
// lock or the space sets one, because other leases allow for a share of their TTL and no more.
func (t *timeScale) hasBuffer() bool {
	if !t.settings.IsService || !t.hasWorkload {
		return true
	}
	return t.usesLock || t.settings.HasBuffer
}

// fitted returns the space for the lock, the dates and the TTLs that the code has used so far.
func (s *Search) fitted() space.Space {
	sp := s.space
	if !s.scale.hasBuffer() {
		sp = sp.Buffer(0)
	}
	if len(s.calendar.due) > 0 {
		sp = sp.Date(s.calendar.start(0))
	}
	if len(s.scale.ttls) > 0 {
		sp = sp.Fit(s.scale.ttls...)
	}
	return sp
}

// stretch returns how many times as long as drawn a run is. Work may take many TTLs, so the runs grow for as long
// as all of them end before its write, up to 64 times.
func (s *Search) stretch() clock.Duration {
	const byChance, maxDoublings = 3, 6 // a few runs may end before the write by chance
	return 1 << min(max(s.Coverage.Marks.CutOff-byChance, 0), maxDoublings)
}
