package search

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// This file decides whether a test has noticed that the negative control has taken its lock away. If c1 and c2 both get the
// lock from their own servers, and both enter p.Critical("export"), the test has noticed: "sections overlapped". If the test
// marks no work and asserts nothing, the same run shows nothing.

// failsOwnCheck reports whether a run has failed by p.Fatalf, an assertion or the testing.T.
func failsOwnCheck(o *outcome.Outcome) bool {
	return o.Kind == outcome.Fatal || o.Kind == outcome.Marked
}

// notices returns how a test has noticed that its lock keeps no rival out, or "". The lock's own invariants count only
// if p.Holds is all that the test has. A lack of recovery does not count if the code marks its work,
// because a queue in Redis is taken away too.
func notices(o *outcome.Outcome, marksWork bool) string {
	if failsOwnCheck(o) {
		return "its own check failed"
	}
	if o.History == nil {
		return ""
	}
	for _, v := range o.Verdict.Violations {
		switch {
		case v.Invariant == scenario.TwoHolders && v.Lease.Inferred():
			return "sections overlapped"
		case v.Invariant == scenario.TwoHolders && !marksWork && o.UsesHolds():
			return "two clients held the lock"
		case v.Invariant == scenario.LostUpdate:
			return "an update was lost"
		}
	}
	switch {
	case !marksWork && o.Has(history.Unmet):
		return "its own check failed"
	case len(writtenTogether(o.History)) > 0:
		return "two holders of one key wrote to one resource"
	}
	return ""
}

// A lockedWrite is a write to a resource, with a lease that its client had then.
type lockedWrite struct {
	resource history.Text
	invariants.Lease
}

// collidesWith reports whether two writes are to one resource, under leases of one key that overlap.
func (w lockedWrite) collidesWith(other lockedWrite) bool {
	overlap := other.Granted < w.TrustEnds && w.Granted < other.TrustEnds
	return overlap && other.resource == w.resource && other.Key == w.Key
}

// writtenTogether returns the resources to which two clients wrote under leases of one key that overlap.
func writtenTogether(h *history.History) (resources []string) {
	var earlier []lockedWrite
	for client := range h.Scenario.Clients {
		own := lockedWrites(h, int16(client))
		for _, w := range own {
			if !slices.Contains(resources, h.Text(w.resource)) && slices.ContainsFunc(earlier, w.collidesWith) {
				resources = append(resources, h.Text(w.resource))
			}
		}
		earlier = append(earlier, own...)
	}
	return resources
}

// lockedWrites returns the writes of a client under its leases. It checks the client's events alone, as its own servers saw them.
func lockedWrites(h *history.History, client int16) (writes []lockedWrite) {
	alone := *h
	alone.Calls = nil
	alone.All = slices.DeleteFunc(slices.Clone(h.All), func(e history.Event) bool {
		return e.Client >= 0 && e.Client != client
	})
	var work []history.Event
	for i := range alone.All {
		if e := &alone.All[i]; e.Kind == history.Used {
			*e = event.WithoutRead(*e)
			work = append(work, *e)
		}
	}
	for _, l := range invariants.Check(&alone).Leases {
		for _, e := range work {
			if l.Granted <= e.At && e.At <= l.TrustEnds {
				writes = append(writes, lockedWrite{event.Resource(&e), l})
			}
		}
	}
	return writes
}
