package page

import (
	"time"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// A term is the part of a lease that one acquire or extension gave it. Drift counts anew from its start.
type term struct {
	From int64 `json:"from"` // when the holder sent the request
	// Allowance is the TTL less the validity: how much a server's clock may gain on the holder's. It comes
	// from the events, because code may use other settings than its scenario has.
	Allowance int64 `json:"allowance"`
}

// termsOf returns the terms of each lease. A lease has none if its TTL or its deadline is not known.
func (b *builder) termsOf(leases []invariants.Lease) [][]term {
	type holder struct{ client, key, owner string }
	type found struct {
		term
		lease int
	}
	leasesOf := map[holder][]int{}
	for i, l := range leases {
		who := holder{l.Client, l.Key, l.Owner}
		leasesOf[who] = append(leasesOf[who], i)
	}
	var all []found
	requests := map[holder]*history.Event{}
	deadlines := map[int]int64{}
	for i := range b.h.All {
		e := &b.h.All[i]
		asks := e.Kind == history.Asked && lockop.EffectOf(e.Op, true) != lockop.Deletes
		if !asks && e.Kind != history.Granted && e.Kind != history.Extended {
			continue
		}
		who := holder{b.names[e.Client], b.h.Text(e.Key), b.h.Text(e.Owner)}
		if asks && leasesOf[who] != nil {
			requests[who] = e
		}
		if asks || leasesOf[who] == nil {
			continue
		}
		t, isKnown := b.termAt(i, requests[who])
		if !isKnown {
			continue
		}
		delete(requests, who)
		until := event.Deadline(e)
		for _, n := range leasesOf[who] {
			deadline, extends := deadlines[n]
			during := leases[n].Granted <= e.At && e.At <= leases[n].TrustEnds
			if during && (!extends || until > deadline) {
				deadlines[n] = until
				all = append(all, found{term{t.Request.At, int64(t.TTL - t.Validity)}, n})
			}
		}
	}
	all = excerpt(b, "drift allowances", all, b.events/2, func(f *found) int64 {
		return span{f.From, f.From}.distance(b.At)
	})
	terms := make([][]term, len(leases))
	for _, f := range all {
		terms[f.lease] = append(terms[f.lease], f.term)
	}
	return terms
}

// termAt returns the term of the grant or extension b.h.All[i]. Asked is nil if the lock has reported no request.
func (b *builder) termAt(i int, asked *history.Event) (_ event.Term, isKnown bool) {
	grant := &b.h.All[i]
	if asked == nil || event.TTL(grant) == 0 {
		return event.TermOf(b.h, i)
	}
	deadline := event.Deadline(grant)
	t := event.Term{Request: asked, TTL: event.TTL(grant), Validity: time.Duration(deadline - asked.Local)}
	return t, deadline != scenario.Never
}
