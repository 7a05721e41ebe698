package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"

	"driftlock/internal/textio/cmdline"
	"driftlock/internal/textio/output"
	"driftlock/internal/textio/terminal"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/report/delays"
	"driftlock/sim/internal/report/story"
)

// This file cuts the trace of a test to what can be read in a minute.

const (
	traceLines     = 280 // as they are printed, without the notes on gaps
	mostAnchors    = 8   // of each sort
	afterViolation = 8   // entries
	similarLogs    = 3   // how many log lines that differ only in numbers are shown after each fault
	delaysInARow   = 6   // how many late messages and timeouts are shown at each end of a longer series
)

// An entry is a line of a trace.
type entry struct {
	story.Line
	isDelay bool // a late message or a timeout
}

// String wraps the entry unless it is a log line, which the reader may search for.
func (e entry) String() string {
	head := fmt.Sprintf("%-6s%10s  ", prose.If(e.Step > 0, fmt.Sprint("#", e.Step)), e.Seconds())
	if e.Logger != "" {
		return head + e.Text + "\n"
	}
	var b strings.Builder
	prose.Para(&b, head, e.Text)
	return b.String()
}

// entriesOf returns the lines that a filter selects, and between them the late messages and timeouts of locks.
func entriesOf(o *outcome.Outcome, f story.Filter) (all []entry) {
	for line := range story.Select(o.History, o.Shown(), f) {
		all = append(all, entry{Line: line})
	}
	all = withLateMessages(all, delays.LateMessages(o.History))
	if timeouts := asDelays(delays.Timeouts(o.History)); len(timeouts) > 0 {
		all = slices.Concat(timeouts, all) // within an instant, a timeout comes before the error that it causes
		slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(a.At, b.At) })
	}
	return slices.DeleteFunc(all, func(e entry) bool { return e.isDelay && !f.Has(o.History, e.At) })
}

// withLateMessages puts the line of each late message where it leaves: before any later step, and before a violation.
func withLateMessages(all []entry, late []story.Line) (merged []entry) {
	for _, line := range late {
		isEarlier := func(e entry) bool { return e.At < line.At || e.At == line.At && e.Step <= line.Step && !e.Broken }
		for ; len(all) > 0 && isEarlier(all[0]); all = all[1:] {
			merged = append(merged, all[0])
		}
		merged = append(merged, entry{Line: story.Line{At: line.At, Text: line.Text}, isDelay: true})
	}
	return append(merged, all...)
}

func asDelays(lines []story.Line) (entries []entry) {
	for _, line := range lines {
		entries = append(entries, entry{Line: line, isDelay: true})
	}
	return entries
}

// WholeTrace returns the steps that matter, of the whole run.
func WholeTrace(o *outcome.Outcome) string { return Part(o, story.Filter{}) }

// EveryStep is WholeTrace with the details too, such as each message.
func EveryStep(o *outcome.Outcome) string { return Part(o, story.Filter{All: true}) }

// Part returns the steps that a filter selects.
func Part(o *outcome.Outcome, f story.Filter) string {
	if o.History == nil {
		return ""
	}
	var b strings.Builder
	for _, e := range entriesOf(o, f) {
		b.WriteString(e.String())
	}
	return framed(o, b.String())
}

var lineNumber = regexp.MustCompile(`(\.go):\d+`)

// TraceForDiff returns the text of an output.Trace. Each event has one line, without what an unrelated edit of the code would
// shift: steps, line numbers and folds. The last line has the result.
func TraceForDiff(o *outcome.Outcome) string {
	var b strings.Builder
	b.WriteString(output.TraceHead)
	b.WriteString(EventsForDiff(o))
	result := "no failure in this run" + prose.If(!o.Verdict.OK(), ", but "+o.Tolerated())
	if o.Failed() {
		result = Title(o, "in this run")
	}
	fmt.Fprintf(&b, "%10s  %s\n", "result", result)
	return lineNumber.ReplaceAllString(b.String(), "$1")
}

// EventsForDiff returns the lines of TraceForDiff that are events.
func EventsForDiff(o *outcome.Outcome) string {
	return lineNumber.ReplaceAllString(story.Unfolded(o.History, o.Shown()), "$1")
}

// Trace is WholeTrace with only the lines around the faults and the failure.
func Trace(o *outcome.Outcome) string { return CutTrace(o, cmdline.TraceVariable+"=1") }

// CutTrace is Trace for a reader who gets every step with some other flag.
func CutTrace(o *outcome.Outcome, flag string) string {
	if o.History == nil {
		return ""
	}
	all := entriesOf(o, story.Filter{})
	relevant := untilViolation(o, all)
	entries := foldDelays(foldLogs(relevant, faultTimes(o)))
	shown := nearest(entries, anchorsOf(o, entries))
	var b strings.Builder
	note := func(format string, args ...any) { fmt.Fprintf(&b, "%18s(%s)\n", "", fmt.Sprintf(format, args...)) }
	next := 0
	for _, i := range shown {
		if i > next {
			note("%d entries are left out", i-next)
		}
		b.WriteString(entries[i].String())
		next = i + 1
	}
	if len(relevant) < len(all) {
		note("the rest of the run is left out; the picture has it")
	}
	if len(shown) < len(all) {
		note("%s prints all %d steps", flag, o.History.Len())
	}
	return framed(o, b.String())
}

// framed adds what the scenario is about, and a failure that came after the last event.
func framed(o *outcome.Outcome, lines string) string {
	var b strings.Builder
	if about := o.History.Scenario.About; about != "" {
		prose.Para(&b, "", about)
		b.WriteString("\n")
	}
	b.WriteString(terminal.Text(lines))
	if (o.Kind == outcome.Fatal || o.Kind == outcome.Panicked) && !o.Has(history.Failed) {
		prose.Para(&b, fmt.Sprintf("%16s  ", "afterwards"), fmt.Sprintf("%s FAILS: %v", o.Panic.Process, o.Panic.Value))
	}
	return b.String()
}

// firstFrom returns the index of the first entry at an instant or after it.
func firstFrom(entries []entry, at int64) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].At >= at })
}

func untilViolation(o *outcome.Outcome, all []entry) []entry {
	if o.Violation == nil {
		return all
	}
	if later := firstFrom(all, max(o.Violation.At, 1)+1); len(all)-later > 2*afterViolation {
		return all[:later+afterViolation]
	}
	return all
}

// faultTimes returns when the first faults of a run begin and end, in order.
func faultTimes(o *outcome.Outcome) (times []int64) {
	for _, s := range o.History.Injections {
		times = append(times, int64(s.From), int64(s.From+s.For))
	}
	for _, f := range o.Scenario.Faults {
		times = append(times, int64(f.At), int64(f.At+f.For))
	}
	for _, c := range o.Scenario.Network.Cuts {
		times = append(times, int64(c.At), int64(c.At+c.For))
	}
	slices.Sort(times)
	times = slices.Compact(times)
	return times[:min(len(times), mostAnchors)]
}

// foldLogs keeps, of log lines that differ only in numbers, the first few after each fault, and the last.
func foldLogs(all []entry, faults []int64) (kept []entry) {
	type group struct {
		logger, shape string
		faultsBefore  int
	}
	members := map[group][]int{}
	groups := make([]group, len(all))
	for i, e := range all {
		if e.Logger != "" {
			faultsBefore, _ := slices.BinarySearch(faults, e.At+1)
			groups[i] = group{e.Logger, timeline.Shape(e.Text), faultsBefore}
			members[groups[i]] = append(members[groups[i]], i)
		}
	}
	for i, e := range all {
		similar := members[groups[i]]
		nth, _ := slices.BinarySearch(similar, i)
		folded := len(similar) - similarLogs - 1
		switch {
		case folded < 2, nth < similarLogs, nth == len(similar)-1:
			kept = append(kept, e)
		case nth == similarLogs:
			text := fmt.Sprintf("(%d lines like this one) %s", folded, e.Text)
			kept = append(kept, entry{Line: story.Line{At: e.At, Text: text, Logger: e.Logger}})
		}
	}
	return kept
}

// foldDelays keeps both ends of each long series of late messages and timeouts, as of a lock that retries in an outage.
func foldDelays(all []entry) (kept []entry) {
	for len(all) > 0 {
		n := 1
		for all[0].isDelay && n < len(all) && all[n].isDelay {
			n++
		}
		series := all[:n]
		all = all[n:]
		if folded := n - 2*delaysInARow; folded > 1 {
			gap := story.Line{At: series[delaysInARow].At, Text: fmt.Sprintf("(%d more late messages and timeouts)", folded)}
			series = slices.Concat(series[:delaysInARow], []entry{{Line: gap}}, series[n-delaysInARow:])
		}
		kept = append(kept, series...)
	}
	return kept
}

// anchorsOf returns the indexes of the entries that matter most: the first, the last, and those of the failure, the faults and the
// decisive requests.
func anchorsOf(o *outcome.Outcome, entries []entry) []int {
	indexes := []int{0, len(entries) - 1, firstFrom(entries, o.At()+1) - 1}
	for _, at := range faultTimes(o) {
		indexes = append(indexes, firstFrom(entries, at))
	}
	for _, r := range o.Timeline().Decisive(mostAnchors, func(r *timeline.Request) bool { return !r.IsQueued() }) {
		indexes = append(indexes, slices.IndexFunc(entries, func(e entry) bool { return e.Step >= r.Step }))
		if r.HasWaited() {
			indexes = append(indexes, firstFrom(entries, r.Served.At))
		}
	}
	return indexes
}

// nearest returns, in order, the indexes of as many entries around the anchors as fit into a trace.
func nearest(entries []entry, anchors []int) []int {
	indexes, distances := make([]int, len(entries)), make([]int, len(entries))
	for i := range entries {
		indexes[i], distances[i] = i, len(entries)
		for _, anchor := range anchors {
			distances[i] = min(distances[i], max(i-anchor, anchor-i))
		}
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(distances[a], distances[b]) })
	n := 0
	for lines := 0; n < len(indexes) && lines < traceLines; n++ {
		lines += strings.Count(entries[indexes[n]].String(), "\n")
	}
	return slices.Sorted(slices.Values(indexes[:n]))
}
