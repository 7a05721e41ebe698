// Package compare says why two runs end differently: in which fields their scenarios differ, and where the results of their
// locks part.
package compare

import (
	"cmp"
	"slices"
	"time"

	"driftlock/sim/internal/findcause/fields"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/replay/internal/playback"
	"driftlock/sim/scenario"
)

// A Pair has a value for each of the two runs.
type Pair[T any] struct {
	A T `json:"a"`
	B T `json:"b"`
}

func each[T, U any](p Pair[T], f func(T) U) Pair[U] { return Pair[U]{f(p.A), f(p.B)} }

// A Comparison is what "replay diff" prints. Times are nanoseconds of true time.
type Comparison struct {
	Same     bool           `json:"same"` // the runs have the same results, and violate the same invariants
	Runs     Pair[Verdict]  `json:"runs"`
	Fields   []fields.Field `json:"fields"`
	Clients  []Client       `json:"clients"`                  // in the order in which their results part
	Violated *Violated      `json:"first_violation,omitzero"` // the first of an invariant that only one run violates
}

// A Verdict is how one run has ended.
type Verdict struct {
	Argv      []string             `json:"argv"` // replays the run
	Broken    []scenario.Invariant `json:"broken"`
	Grants    int                  `json:"grants"`
	Margin    *int64               `json:"margin_ns"` // see marginOf
	ByRelease bool                 `json:"margin_ends_by_release,omitzero"`
	Headline  string               `json:"text"`
}

// A Client has the first of its lock results that differs.
type Client struct {
	Name  string      `json:"name"`
	Equal int         `json:"equal_results"` // how many come before it
	First *Pair[Side] `json:"first_difference,omitzero"`
}

// A Side is what one run has at a place where the two differ.
type Side struct {
	Result string       `json:"result"` // "": the run has none
	At     int64        `json:"at_ns"`
	Events []story.Line `json:"events"` // that have led to it
}

// Violated has what both runs did up to a violation of one.
type Violated struct {
	Invariant scenario.Invariant `json:"invariant"`
	Pair[Side]
}

// Runs compares two runs. Program is the start of a call of replay.
func Runs(a, b *playback.Run, program []string) (Comparison, error) {
	runs := Pair[*playback.Run]{a, b}
	differing, err := fields.Differing(a.Scenario, b.Scenario)
	c := Comparison{Fields: differing, Clients: clients(runs), Violated: violated(runs)}
	c.Runs = each(runs, func(r *playback.Run) Verdict {
		argv, broken := slices.Concat(program, r.Source.RunArgs()), append([]scenario.Invariant{}, r.Verdict.Broken()...)
		v := Verdict{Argv: argv, Broken: broken, Grants: len(r.Verdict.Leases), Headline: story.Headline(r.History, r.Verdict)}
		v.Margin, v.ByRelease = marginOf(r.Verdict)
		return v
	})
	c.Same = c.Violated == nil && !slices.ContainsFunc(c.Clients, func(c Client) bool { return c.First != nil })
	return c, err
}

// marginOf returns the smallest margin of the leases that ran out or outlasted their keys, or nil. ByRelease says that the
// holder has deleted those keys, so the margin is only the latency of its release.
func marginOf(v invariants.Verdict) (least *int64, byRelease bool) {
	for _, l := range v.Leases {
		margin := int64(l.Margin())
		counts := (l.RanOut() || margin < 0) && max(margin, -margin) <= int64(scenario.MaxSpan)
		if !counts || least != nil && margin >= *least {
			continue
		}
		least = &margin
		byRelease = margin >= 0 && slices.ContainsFunc(v.KeyLifetimes, func(b invariants.KeyLifetime) bool {
			return b.Owner == l.Owner && b.To == l.ExclusionEnds && b.Ends == invariants.Freed
		})
	}
	return least, byRelease
}

func clients(runs Pair[*playback.Run]) (list []Client) {
	names := clientsOf(runs.A)
	for _, name := range clientsOf(runs.B) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		list = append(list, client(runs, name))
	}
	slices.SortStableFunc(list, func(x, y Client) int { return cmp.Compare(x.partsAt(), y.partsAt()) })
	return list
}

func clientsOf(r *playback.Run) []string {
	names, _ := r.Scenario.Machines()
	return names
}

func (c Client) partsAt() int64 {
	if c.First == nil {
		return scenario.Never
	}
	return min(c.First.A.At, c.First.B.At)
}

func client(runs Pair[*playback.Run], name string) Client {
	all := each(runs, func(r *playback.Run) []result { return resultsOf(r.History, name) })
	c := Client{Name: name}
	for c.Equal < min(len(all.A), len(all.B)) && all.A[c.Equal].text == all.B[c.Equal].text {
		c.Equal++
	}
	rest := each(all, func(results []result) []result { return results[c.Equal:] })
	if len(rest.A)+len(rest.B) == 0 {
		return c
	}
	side := func(r *playback.Run, own, other []result) Side {
		if !slices.Contains(clientsOf(r), name) {
			return Side{Result: "no such client", At: other[0].at, Events: []story.Line{}}
		}
		if len(own) == 0 { // it shows what this run did until the other had its result
			return Side{At: other[0].at, Events: leadingTo(r, story.Filter{Until: until(other[0].at)})}
		}
		return Side{Result: own[0].text, At: own[0].at, Events: leadingTo(r, story.Filter{LastStep: own[0].step})}
	}
	c.First = &Pair[Side]{side(runs.A, rest.A, rest.B), side(runs.B, rest.B, rest.A)}
	return c
}

func violated(runs Pair[*playback.Run]) *Violated {
	broken := each(runs, func(r *playback.Run) []scenario.Invariant { return r.Verdict.Broken() })
	var first *Violated
	for _, x := range slices.Concat(runs.A.Verdict.Violations, runs.B.Verdict.Violations) {
		isInBoth := slices.Contains(broken.A, x.Invariant) && slices.Contains(broken.B, x.Invariant)
		if !isInBoth && (first == nil || x.At < first.A.At) {
			first = &Violated{x.Invariant, Pair[Side]{Side{At: x.At}, Side{At: x.At}}}
		}
	}
	if first == nil {
		return nil
	}
	first.Pair = each(runs, func(r *playback.Run) Side {
		side := Side{At: first.A.At, Events: leadingTo(r, story.Filter{Until: until(first.A.At)})}
		if slices.Contains(r.Verdict.Broken(), first.Invariant) {
			side.Result = first.Invariant.String()
		}
		return side
	})
	return first
}

// until returns the limit of a story.Filter, for which 0 is none.
func until(at int64) time.Duration { return time.Duration(max(at, 1)) }

// leadingTo returns the last lines of a part of a run's trace.
func leadingTo(r *playback.Run, f story.Filter) []story.Line {
	const shown = 4
	lines := slices.AppendSeq([]story.Line{}, story.Select(r.History, r.Verdict, f))
	lines = slices.DeleteFunc(lines, func(l story.Line) bool { return l.Broken }) // a violation is no event
	return lines[max(0, len(lines)-shown):]
}
