package invariants

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file answers questions about the leases that voters grant (see promises.go), once their run has been read.
// If c1 leads for 31.7ms after c3's promise has run out, LastPromise returns that promise, and the violation names it.

// IsPromised reports whether voters grant the lease. Its margin is then known even if it is a critical section.
func (l Lease) IsPromised() bool { return l.promised }

// PromisedLeases returns the leases and critical sections that voters grant.
func PromisedLeases(v *Verdict) []Lease {
	if len(v.Promises) == 0 {
		return nil
	}
	reported := slices.DeleteFunc(slices.Clone(v.Leases), Lease.Inferred)
	return slices.DeleteFunc(append(reported, v.sections...), func(l Lease) bool { return !l.promised })
}

// LastPromise returns the promise with whose end a rival could get a lease, or nil.
func LastPromise(v *Verdict, l *Lease) *Promise {
	for i := range slices.Backward(v.Promises) {
		if p := &v.Promises[i]; p.backs(l) && p.From < p.To && p.To == l.ExclusionEnds {
			return p
		}
	}
	return nil
}

// SameLength is by how much two promises may differ and still count as equally long. Margins are only that exact.
const SameLength = clock.Duration(time.Millisecond)

// PromiseLengths yields the key and the length of each promise that a voter has made to some client. It yields nothing for
// a run with other faults of machines than drift. There, a pause or a restart can make a promise look shorter than it is.
func PromiseLengths(h *history.History) iter.Seq2[string, clock.Duration] {
	return func(yield func(string, clock.Duration) bool) {
		if slices.ContainsFunc(h.Scenario.Faults, func(f scenario.Fault) bool { return f.Kind != fault.Rate }) {
			return
		}
		for i := range h.All {
			e := &h.All[i]
			if e.Kind != history.Promised || h.Text(e.Owner) == "" || event.PromisedFor(e) == 0 {
				continue
			}
			if !yield(h.Text(e.Key), clock.Duration(event.PromisedFor(e))) {
				return
			}
		}
	}
}

// promiseRemark ends the sentence about a lease that was trusted for too long with its votes, and the last promise for it.
func promiseRemark(c *Checker, l *Lease) string {
	if !l.promised {
		return ""
	}
	backers, _ := c.exclusion.keepsOut(l, l.ExclusionEnds)
	votes := fmt.Sprintf(". By p.Promises, %d of %d voters backed %s then, and it needs %d",
		backers, c.keys[l.grant.Key].voters, l.Client, l.mustBlock)
	p := LastPromise(&c.Verdict, l)
	if p == nil {
		return votes
	}
	length := arith.Near(int64(p.Length), int64(p.Length))
	fate := [...]string{Expired: "ran out", Freed: "was taken back", Forgotten: "was lost in a restart", Deleted: "was broken"}
	return fmt.Sprintf(", when a promise of %s %s (made at %v, to back %s for %v)",
		c.sc.Place(p.Node), fate[p.Ends], arith.Near(p.Renewed, int64(length)), cmp.Or(p.Owner, "nobody"), length) + votes
}

// excludeSections sets ExclusionEnds for each critical section that voters grant, unless several may be open at once.
func excludeSections(c *Checker) {
	for i := range c.sections {
		s := &c.sections[i]
		if c.keys[s.grant.Key].voters > 0 && event.SectionLimit(c.h, &s.grant) <= 1 {
			s.ExclusionEnds = firstUnexcusedGap(c, s)
		}
	}
}

// firstUnexcusedGap returns the first instant at which a rival could get the lease of a section, and their overlap would
// have no excuse. Say that c1 is paused in its section from 3s to 15s, and its promises run out at 7s. The pause excuses an
// overlap until one TTL after 15s. By then c1 may have new promises, so the search goes on from there.
func firstUnexcusedGap(c *Checker, s *Lease) int64 {
	alone := [2]*Lease{s, s} // excuses are about two sections, but there is no rival, so only the holder's own pauses count
	gap := c.exclusion.end(s)
	for gap < s.TrustEnds && c.isExcused(scenario.TwoHolders, suspect{sections: alone, from: gap}) {
		excuseEnds := c.pauses.times(alone).Skip(gap)
		if excuseEnds <= gap || excuseEnds >= s.TrustEnds { // the run is over, or the excuse covers the rest of the section
			return s.TrustEnds
		}
		gap = c.exclusion.endFrom(s, excuseEnds)
	}
	return gap
}
