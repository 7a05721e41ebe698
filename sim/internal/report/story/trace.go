package story

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// A history has only the events that some machine has noticed. But what breaks a lock often goes unnoticed: a key
// expires, or a holder's deadline passes. This file derives those moments from the verdict and the scenario, so that a
// trace can show them between the events:
//
//	0.000000  c1 gets the lock on "orders" from A, B and C, valid for 9.9s of its own clock
//	9.949991  c1's lock on "orders" is gone from A, B and C: expired
//	9.949991  VIOLATION trusted-too-long: c1 got the lock on "orders" from A, B and C at 0s and …
//	9.950008  c1 no longer trusts its lock on "orders"
//
// Only the first of these lines is an event, and has a step. A Filter selects a part of the trace, and Trace prints it.

// A Line is one sentence of a trace.
type Line struct {
	Step   int    `json:"step"` // the event that it describes; 0: no machine notices it
	At     int64  `json:"at"`   // true time in nanoseconds
	Text   string `json:"text"`
	Detail bool   `json:"detail,omitempty"` // the trace can be understood without it
	Broken bool   `json:"broken,omitempty"` // an invariant is violated here
	Logger string `json:"-"`                // the machine that has logged it; "": it is no log line

	after int // of a line without a step: it does not come before this one
}

// Seconds returns when it happened, in seconds of true time.
func (l Line) Seconds() string { return seconds(l.At, 6) }

// A Filter selects lines of a trace. The zero Filter selects the steps that matter, of the whole run.
type Filter struct {
	From, Until         time.Duration // in true time, both included; an Until of 0 means no limit
	FirstStep, LastStep int           // the same in steps
	All                 bool          // details too
}

// A selection is a Filter with the options that are not public.
type selection struct {
	Filter
	unfolded bool // a line for each request and each log line, even if it repeats an earlier one
}

func (f Filter) includesStep(step int) bool {
	return step >= f.FirstStep && (f.LastStep == 0 || step <= f.LastStep)
}

// amongSteps reports whether an instant lies within the filter's steps.
func (f Filter) amongSteps(h *history.History, at int64) bool {
	before := f.FirstStep > h.Len() || (f.FirstStep > 1 && at < h.Event(f.FirstStep).At)
	after := 0 < f.LastStep && f.LastStep < h.Len() && at > h.Event(f.LastStep).At
	return !before && !after
}

// Has reports whether the filter selects a line without a step.
func (f Filter) Has(h *history.History, at int64) bool { return f.includes(at) && f.amongSteps(h, at) }

func (f Filter) includes(at int64) bool {
	return at >= int64(f.From) && (f.Until == 0 || at <= int64(f.Until))
}

// Select yields what happened in a run, in order: its events and, between them, what no machine notices,
// such as the expiry of a key. A request appears where its server executed it, with that time, and with the step at which it was
// sent. If it has waited long, that step has a line of its own. Select formats only the events that it yields.
func Select(h *history.History, v invariants.Verdict, f Filter) iter.Seq[Line] {
	return selectLines(h, v, selection{Filter: f})
}

// precedes reports whether a line comes before the events of an instant. A violation follows them.
func (l Line) precedes(at int64) bool { return l.At < at || (l.At == at && !l.Broken) }

// unnoticed returns the lines that belong to no event, in order.
func unnoticed(h *history.History, v invariants.Verdict, f Filter) []Line {
	lines := slices.Concat(faults(h), ends(h, v, f))
	for _, x := range v.Violations {
		text := fmt.Sprintf("VIOLATION %v: %s", x.Invariant, x.Text) + siteOf(x.Call)
		lines = append(lines, Line{At: x.At, Text: prose.Clean(text), Broken: true})
	}
	aborted := h.Len() > 0 && h.Event(h.Len()).Kind == history.Failed // nothing came after that
	lines = slices.DeleteFunc(lines, func(l Line) bool {
		return !f.Has(h, l.At) || (aborted && l.At > h.End)
	})
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.At, b.At) })
	return withHolders(lines, h, f)
}

// withHolders adds the grants, losses and releases that package simlock has recorded to some sorted lines. Within an
// instant the steps decide, so that a release comes before the deletion of its key.
func withHolders(lines []Line, h *history.History, f Filter) (merged []Line) {
	for _, c := range h.Holders().Changes {
		if !f.Has(h, c.At) {
			continue
		}
		for len(lines) > 0 && lines[0].precedes(c.At) && lines[0].after <= c.After {
			merged, lines = append(merged, lines[0]), lines[1:]
		}
		merged = append(merged, Line{At: c.At, Text: prose.Clean(c.String()), after: c.After})
	}
	return append(merged, lines...)
}

func faults(h *history.History) (lines []Line) {
	for _, s := range h.Injections {
		lines = append(lines, Line{At: int64(s.From), Text: prose.Clean(s.Says()), after: s.Step})
	}
	if recoveryFrom := rules.RecoveryFrom(&h.Scenario); recoveryFrom <= h.End {
		lines = append(lines, Line{At: recoveryFrom, Text: "the faults are over"})
	}
	for _, f := range findcause.Faults(withoutInjections(h)) {
		if int64(f.At) <= h.End {
			lines = append(lines, Line{At: int64(f.At), Text: prose.Clean(f.Text)})
		}
	}
	return lines
}

// withoutInjections returns the scenario without the pauses and crashes into which aimed faults have turned.
func withoutInjections(h *history.History) scenario.Scenario {
	sc := h.Scenario
	sc.Faults = sc.Faults[:len(sc.Faults)-h.Injected]
	return sc
}

// ends returns when holders stopped trusting their locks, and when servers dropped the keys,
// unless the holder had released them and no longer relied on them.
func ends(h *history.History, v invariants.Verdict, f Filter) (lines []Line) {
	holder, outlasting := map[string]string{}, map[string][]invariants.Lease{} // by owner value
	for _, l := range v.Leases {
		holder[l.Owner] = l.Client
		if l.Margin() < 0 {
			outlasting[l.Owner] = append(outlasting[l.Owner], l)
		}
		isDeadlineKnown := !l.Inferred() // the holder of a named key may well go on when that has expired
		if isDeadlineKnown && l.RanOut() || l.Margin() < 0 {
			text := fmt.Sprintf("%s no longer trusts its lock on %q", l.Client, l.Key)
			lines = append(lines, Line{At: l.TrustEnds, Text: prose.Clean(text)})
		}
	}
	type end struct {
		at         int64
		owner, key string
		how        string
	}
	servers, removed := map[end][]string{}, map[end]int{}
	var order []end
	hasLock := timeline.HasLock(h)
	for _, b := range v.KeyLifetimes {
		neverGranted := holder[b.Owner] == "" && len(v.Leases) > 0
		outlivesRun := !hasLock && b.To > h.End
		neverEnds := b.To == scenario.Never || b.IsEndless()
		if neverGranted || outlivesRun || neverEnds || !f.includes(b.To) {
			continue
		}
		e := end{b.To, b.Owner, b.Key, howEnded(h, b, outlasting[b.Owner])}
		if e.how == "" {
			continue
		}
		step, overwritten := event.Removal(h, event.Value{Node: b.Node, Key: b.Key, Owner: b.Owner, From: b.From, To: b.To})
		if overwritten && b.Ends == invariants.Deleted {
			e.how = "overwritten"
		} else if overwritten { // the key had expired or was lost, and is set anew in the same instant
			step = 0
		}
		if servers[e] == nil {
			order, removed[e] = append(order, e), step
		}
		servers[e] = append(servers[e], h.Scenario.Place(b.Node))
	}
	for _, e := range order {
		what := fmt.Sprintf("the key %q", e.key)
		if client := holder[e.owner]; client != "" {
			what = fmt.Sprintf("%s's lock on %q", client, e.key)
		}
		text := fmt.Sprintf("%s is gone from %s: %s", what, scenario.Names(servers[e]), e.how)
		if e.how == "overwritten" {
			text = fmt.Sprintf("%s is overwritten on %s", what, scenario.Names(servers[e]))
		}
		lines = append(lines, Line{At: e.at, Text: prose.Clean(text), after: removed[e]})
	}
	return lines
}

// howEnded says why a server no longer has a key. It returns "" for a release, unless that has taken the key from one of
// the leases.
func howEnded(h *history.History, b invariants.KeyLifetime, leases []invariants.Lease) (how string) {
	if b.Ends != invariants.Freed {
		return b.Ends.String()
	}
	for _, l := range leases {
		how = cmp.Or(how, timeline.LateRelease(h, l, b))
	}
	return how
}

// Trace writes the lines that a filter selects, with a sentence for each step that matters. With Filter.All, it writes
// every event on a line that begins with its step.
func Trace(w io.Writer, h *history.History, v invariants.Verdict, f Filter) error {
	if about := h.Scenario.About; about != "" {
		if err := prose.Para(w, "", about); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	for l := range Select(h, v, f) {
		var err error
		switch {
		case f.All && l.Step == 0:
			_, err = fmt.Fprintf(w, "%-7s%14s  %s\n", "", seconds(l.At, 9), l.Text)
		case f.All:
			_, err = fmt.Fprintf(w, "#%-6d %13s  %s\n", l.Step, seconds(l.At, 9), l.Text)
		default:
			err = prose.Para(w, fmt.Sprintf("%10s  ", seconds(l.At, 6)), l.Text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
