package page

// Which part of a run a page is about, and what it keeps of a long one.

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// A span is a stretch of true time, in nanoseconds.
type span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

func (s span) distance(at int64) int64 { return max(s.From-at, at-s.To, 0) }

func (s span) String() string {
	return fmt.Sprintf("from %.3f s to %.3f s", float64(s.From)/1e9, float64(s.To)/1e9)
}

// A subject is what a page is about: a violation, a failure, or else the lease with the least margin.
type subject struct {
	at     int64
	key    string
	leases []invariants.Lease // those involved, the earliest first
}

func subjectOf(h *history.History, v invariants.Verdict, failed bool) subject {
	if !v.OK() {
		x := v.Worst()
		s := subject{at: x.At, key: x.Key}
		for _, l := range []*invariants.Lease{x.Other, x.Lease} {
			if l != nil {
				s.leases = append(s.leases, *l)
			}
		}
		if x.Invariant == scenario.LostUpdate && len(v.Leases) > 0 { // its key is a resource
			s.key = nearest(v.Leases, 1, func(l *invariants.Lease) int64 { return span{l.Granted, l.TrustEnds}.distance(x.At) })[0].Key
		}
		slices.SortStableFunc(s.leases, func(a, b invariants.Lease) int { return cmp.Compare(a.Granted, b.Granted) })
		return s
	}
	if failed || len(v.Leases) == 0 {
		return subject{at: h.End}
	}
	margin := func(l invariants.Lease) int64 {
		if !l.RanOut() {
			return scenario.Never // it only measures the latency of the release
		}
		return int64(l.Margin())
	}
	l := slices.MinFunc(v.Leases, func(a, b invariants.Lease) int { return cmp.Compare(margin(a), margin(b)) })
	return subject{at: min(l.TrustEnds, h.End), key: l.Key, leases: []invariants.Lease{l}}
}

// distance returns how far something of an owner is from the subject. What is part of it comes first.
func (s subject) distance(owner string, during span) int64 {
	for i := range s.leases {
		l := &s.leases[i]
		if l.Owner == owner && during.From <= l.TrustEnds && l.Granted <= during.To {
			return -1
		}
	}
	return during.distance(s.at)
}

// nearest returns the n items with the least distance, in their order.
func nearest[T any](items []T, n int, distance func(*T) int64) []T {
	if len(items) <= n {
		return items
	}
	order, distances := make([]int, len(items)), make([]int64, len(items))
	for i := range items {
		order[i], distances[i] = i, distance(&items[i])
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(distances[a], distances[b]), a-b) })
	slices.Sort(order[:n])
	kept := make([]T, n)
	for i := range kept {
		kept[i] = items[order[i]]
	}
	return kept
}

// excerpt is nearest, and notes what it leaves out.
func excerpt[T any](b *builder, what string, items []T, n int, distance func(*T) int64) []T {
	if len(items) > n {
		b.omitted = append(b.omitted, fmt.Sprintf("the nearest %d of %d %s", n, len(items), what))
	}
	return nearest(items, n, distance)
}

// stepsAround returns n steps around an instant. Most are before it, where its causes are.
func stepsAround(h *history.History, at int64, n int) (first, last int) {
	last = min(max(stepsBefore(h, at)+n/4, n), h.Len())
	return max(1, last-n+1), last
}

// stepsBefore returns how many steps are earlier than an instant.
func stepsBefore(h *history.History, at int64) int {
	return sort.Search(h.Len(), func(i int) bool { return h.All[i].At >= at })
}

// clip shortens a text of the run, such as a log line, which may have any length.
func clip(text string) string {
	const most = 2000 // a value of 1,000 characters fits, with its key and its escapes
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "…"
}
