package margin

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// This file reads from a history when the holder and its rivals do one piece of work.

const never = clock.Duration(scenario.Never)

// instant is longer than code takes to enter a section, see that it is too late, and leave. A longer one would
// take short work for no work.
const instant = clock.Duration(10 * time.Microsecond)

// A workMatcher names the events of one piece of work exactly, because a rival for job-7 is none for job-8.
type workMatcher struct {
	target.WorkKind
	resources []string
	unfenced  bool // some of it has no fencing token

	ttl clock.Duration // of the last key that the holder has set as a lock before its first work, or 0
}

// firstWork returns the first work of a kind that a client does in the fault phase, and who that is. It prefers one client,
// and then the name of the kind.
func firstWork(r *outcome.Outcome, kind target.WorkKind, preferred int) (m workMatcher, client int, ok bool) {
	list := slices.DeleteFunc(r.Marks(), func(w target.Mark) bool {
		isLate := clock.Duration(w.At) >= target.FaultsEnd(&r.Scenario)
		return isLate || r.Scenario.Clients[w.Client].Host || !kind.Has(w)
	})
	if len(list) == 0 {
		return workMatcher{}, 0, false
	}
	byPreferred := slices.IndexFunc(list, func(w target.Mark) bool { return int(w.Client) == preferred })
	withName := slices.IndexFunc(list, func(w target.Mark) bool { return int(w.Client) == preferred && w.Work == kind.Work })
	first := list[max(0, byPreferred, withName)]
	m.WorkKind = target.WorkKind{Work: first.Work, Stack: first.Stack, IsExact: kind.IsExact}
	m.ttl = r.TTLBefore(first)
	for _, w := range list {
		if w.Work != m.Work {
			continue
		}
		m.unfenced = m.unfenced || w.Kind == history.Entered || event.IsUnfencedWrite(w.Event)
		if w.Resource != "" && !slices.Contains(m.resources, w.Resource) {
			m.resources = append(m.resources, w.Resource)
		}
	}
	return m, int(first.Client), true
}

func (m *workMatcher) isEntry(h *history.History, e *history.Event) bool {
	return m.IsSection && e.Kind == history.Entered && h.Text(e.Key) == m.Name
}

// isWrite also counts one that the resource refuses: the client has worked all the same.
func (m *workMatcher) isWrite(h *history.History, e *history.Event) bool {
	return e.Kind == history.Used && slices.Contains(m.resources, h.Text(event.Resource(e)))
}

// begins returns when the work began, if an event shows that: the entry into a section, or else the read on which a
// write rests.
func (m *workMatcher) begins(h *history.History, e *history.Event) (at clock.Duration, ok bool) {
	switch {
	case m.isEntry(h, e):
	case m.IsSection || !m.isWrite(h, e):
		return 0, false
	case event.ReadStep(e) > 0:
		return clock.Duration(h.Event(event.ReadStep(e)).At), true
	}
	return clock.Duration(e.At), true
}

// The workTimes of a run say when the holder last worked and a rival began, between two instants.
type workTimes struct {
	lastWrite, leftAt clock.Duration // the holder's last write, and the end of its last section; 0: none
	isStillInside     bool           // it is still in a section at the end
	enteredAt         clock.Duration // when it entered that last section
	holderBegins      clock.Duration // when it first begins the work; never: it does not
	rivalEnters       clock.Duration // the rival's entry: when the first rival begins the work; never: none does
	rivalClient       int            // which client that is
}

// holderExits returns the holder's exit: the last moment at which it works, or 0.
func (o workTimes) holderExits() clock.Duration { return max(o.lastWrite, o.leftAt) }

func (m *workMatcher) timesIn(h *history.History, holder int, from, until clock.Duration) workTimes {
	o := workTimes{holderBegins: never, rivalEnters: never}
	entered := map[event.Section]clock.Duration{}
	for i := range h.All {
		e := &h.All[i]
		at := clock.Duration(e.At)
		began, ok := m.begins(h, e)
		if int(e.Client) != holder {
			isFirst := ok && from <= began && began < min(until, o.rivalEnters)
			if isFirst && !h.Scenario.Clients[e.Client].Host {
				o.rivalEnters, o.rivalClient = began, int(e.Client)
			}
			continue
		}
		if ok {
			o.holderBegins = min(o.holderBegins, began)
		}
		switch {
		case at >= until:
		case m.isEntry(h, e):
			entered[event.SectionOf(e)] = at
		case m.isWrite(h, e) && at >= from:
			o.lastWrite = at
		case e.Kind == history.Left:
			if since, ours := entered[event.SectionOf(e)]; ours && at >= from && at-since > instant {
				o.leftAt, o.enteredAt = at, since
			}
			delete(entered, event.SectionOf(e))
		}
	}
	if len(entered) > 0 {
		o.leftAt, o.isStillInside = until, true
	}
	return o
}

// workplaces returns the hosts that read or write a resource for a client.
func workplaces(h *history.History, client int) (hosts []string) {
	for i := range h.All {
		e := &h.All[i]
		isOnHost := event.ByHandler(e) && int(e.Node) >= len(h.Scenario.Nodes) // and not in a fake
		if isOnHost && int(e.Client) == client {
			hosts = append(hosts, h.Scenario.Place(int(e.Node)))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
