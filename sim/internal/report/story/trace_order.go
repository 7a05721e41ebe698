package story

import (
	"iter"
	"slices"
	"sort"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/timeline"
)

// This file merges the lines of a trace from three sources: the events, the executions of requests, and what has no step.

// A narrator yields the lines of one trace. Each of its methods that returns a bool reports whether the reader wants more.
type narrator struct {
	formatter
	yield   func(Line) bool
	repeats *folder
	pending []Line // those without a step that are still to come, in order
}

func selectLines(h *history.History, v invariants.Verdict, f selection) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		n := narrator{yield: yield, repeats: newFolder(h, v), pending: unnoticed(h, v, f.Filter)}
		// An unfolded trace is compared with that of another run, so its lines must not depend on whether a grant follows.
		reportsLock := func(e history.Event) bool { return e.Kind == history.Granted || f.unfolded && e.Kind == history.Wanted }
		n.formatter = formatter{
			h: h, v: v, filter: f, timeline: n.repeats.timeline, ownLocks: !slices.ContainsFunc(h.All, reportsLock),
			attempts: map[event.Process]int{}, allowed: map[history.Text]allowance{}, first: map[int16]int16{},
		}
		n.addAll()
	}
}

func (n *narrator) addAll() {
	logged := logs{h: n.h, f: n.filter, last: map[int]string{}}
	executions := executionsOf(n.h, n.timeline)
	for step := 1; step <= n.h.Len()+1; step++ {
		n.pending = logged.add(n.pending, step)
		for ; len(executions) > 0 && executions[0].before <= step; executions = executions[1:] {
			if !n.addExecution(executions[0]) {
				return
			}
		}
		if step <= n.h.Len() && !n.addEvent(step) {
			return
		}
	}
	slices.Values(n.repeats.end(n.pending))(n.yield)
}

// addEvent skips the departure of a request that is executed soon, because the line of the execution stands for both.
func (n *narrator) addEvent(step int) bool {
	e := n.h.Event(step)
	n.take(step, &e)
	line, request := Line{Step: step, At: e.At}, n.served()
	switch {
	case !n.filter.includes(e.At) || !n.filter.includesStep(step):
		return true
	case request == nil:
		line.Detail = n.isDetail(&e) || !n.filter.unfolded && n.repeats.hides(n.calls, &e, n.isLock)
	case request.HasWaited():
		line.Detail = !n.filter.showsDelay(request)
	default:
		return true
	}
	if e.Kind == history.Noted {
		line.Logger = n.actor(e)
	}
	return n.addLine(line, step, func() string { return n.describe(e) })
}

func (n *narrator) addExecution(x execution) bool {
	line, step := Line{Step: x.Step, At: x.Served.At}, x.Step
	if x.HasWaited() { // the line of its departure has the step
		line.Step, step = 0, x.Served.Step
	}
	if !n.filter.includes(line.At) || !n.filter.includesStep(step) {
		return true
	}
	if n.filter.showsDelay(x.Request) {
		clear(n.repeats.seen)
	}
	e := n.h.Event(x.Step)
	e.At = line.At
	line.Detail = !n.filter.unfolded && n.repeats.hides(x.calls, &e, n.isLock)
	return n.addLine(line, min(x.before, x.Served.Step), func() string { return n.commands(e, x.calls, true) })
}

// addLine yields the pending lines that come before a line and a step, and then that line.
func (n *narrator) addLine(line Line, step int, describe func() string) bool {
	if line.Detail && !n.filter.All {
		return true
	}
	if line.Detail {
		n.repeats.last = line.At
	} else {
		n.pending = n.repeats.end(n.pending)
	}
	isDue := func(l Line) bool { return l.At < line.At || l.precedes(line.At) && l.after < step }
	for ; len(n.pending) > 0 && isDue(n.pending[0]); n.pending = n.pending[1:] {
		if !n.yield(n.pending[0]) {
			return false
		}
	}
	line.Text = prose.Clean(describe())
	return n.yield(line)
}

// An execution is a request, or a pipeline, that a server has executed.
type execution struct {
	*timeline.Request
	calls  []history.Call
	before int // the step that follows its line
}

// executionsOf returns those of a run, in order.
func executionsOf(h *history.History, all *timeline.Timeline) (executions []execution) {
	firstCallFrom := func(step int) int {
		return sort.Search(len(h.Calls), func(i int) bool { return h.Calls[i].Step >= step })
	}
	for _, r := range all.Requests {
		calls := h.Calls[firstCallFrom(r.Step):firstCallFrom(r.Step+1)]
		if r.Served.Happened() && r.Call == &calls[0] {
			executions = append(executions, execution{r, calls, firstStepOfExecution(h, r)})
		}
	}
	return executions
}

// firstStepOfExecution returns the step of the first thing that a request has done on its server, or else the step after it.
func firstStepOfExecution(h *history.History, r *timeline.Request) int {
	if r.ToPeer { // Served has the last step before the peer read the request
		return r.Served.Step + 1
	}
	isOfRequest := func(e history.Event) bool {
		switch e.Kind {
		case history.Executed, history.Looked, history.Used, history.Noted, history.Failed:
			return e.At == r.Served.At && int(e.Client) == r.Client
		}
		return false
	}
	step := r.Served.Step // the server's answer
	for isOfRequest(h.Event(step - 1)) {
		step--
	}
	return step
}
