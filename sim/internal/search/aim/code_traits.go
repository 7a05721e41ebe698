package aim

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
)

// This file collects what runs show about the code's keys. If c1 sends SET leader NX EX 10 and then PEXPIRE leader 10000 every
// 3s, the code has a lease of 10s that it renews. An outage must then last longer than 10s to show anything.

// codeTraits has what the runs so far have shown.
type codeTraits struct {
	isBusy     bool             // the code sends so many requests that it seems to retry at once
	knowsTTL   bool             // the space has one, or the code has shown one
	longestTTL clock.Duration   // of the keys that are set as locks are
	longTTLs   []clock.Duration // those above notes.LongestLease, none similar to another
	renewed    []notes.Renewal  // one for each TTL with which a key is renewed again and again
}

// manyCalls is more calls than a run without faults has, unless its code polls without a pause.
const manyCalls = 5000

// learn notes what a run without faults shows.
func (ct *codeTraits) learn(r *outcome.Outcome, spaceHasTTL bool) {
	ct.isBusy = ct.isBusy || len(r.History.Calls) > manyCalls
	ct.knowsTTL = ct.knowsTTL || spaceHasTTL || len(r.Verdict.TTLs) > 0
	for _, ttl := range r.Verdict.TTLs {
		ct.longestTTL = max(ct.longestTTL, min(clock.Duration(ttl), space.MaxTTL))
		ct.noteLongTTL(clock.Duration(ttl))
	}
	ct.noteRenewals(r, true)
}

func (ct *codeTraits) noteLongTTL(ttl clock.Duration) {
	isKnown := slices.ContainsFunc(ct.longTTLs, func(other clock.Duration) bool { return isSimilar(other, ttl) })
	if !isKnown && clock.Duration(notes.LongestLease) < ttl && ttl <= space.MaxTTL {
		ct.longTTLs = append(ct.longTTLs, ttl)
	}
}

// leastRenewals is how often a client must renew a key so that it counts as a lease. The TTL of any other key says how
// long data is kept, and a longer outage would blame correct code.
const leastRenewals = 3

// noteRenewals remembers the keys that a client keeps renewing, each with its first renewal. A fault may make code repeat a
// write, so in a run with one the renewals must come at regular times.
func (ct *codeTraits) noteRenewals(run *outcome.Outcome, isFaultFree bool) {
	type lease struct {
		client int
		key    string
	}
	times, first := map[lease][]int64{}, map[lease]notes.Renewal{}
	for _, r := range run.Notes.Renewals {
		known := func(other notes.Renewal) bool { return isSimilar(clock.Duration(other.TTL), clock.Duration(r.TTL)) }
		if r.TTL > notes.LongestLease || slices.ContainsFunc(ct.renewed, known) {
			continue
		}
		l := lease{r.Client, r.Key}
		times[l] = append(times[l], r.At)
		if len(times[l]) == 1 {
			first[l] = r
		}
		if len(times[l]) >= leastRenewals && (isFaultFree || target.IsPeriodic(times[l])) {
			ct.renewed = append(ct.renewed, first[l])
		}
	}
}

// longestRenewed returns the longest TTL of those keys, or 0.
func (ct *codeTraits) longestRenewed() clock.Duration {
	if len(ct.renewed) == 0 {
		return 0
	}
	return clock.Duration(slices.MaxFunc(ct.renewed, func(a, b notes.Renewal) int { return cmp.Compare(a.TTL, b.TTL) }).TTL)
}
