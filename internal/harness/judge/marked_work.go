package judge

import (
	"cmp"
	"iter"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file reads from a history when clients work. Work is what the test has marked with p.Critical or p.Resource.

const never = clock.Duration(scenario.Never)

// A mark names the work that a lease protects. One of the two names may be "".
type mark struct {
	section, resource string
	unfenced          bool // some of it has no fencing token
}

// A start is the beginning of a client's work: of a section, or else of the read on which a write rests.
type start struct {
	client int
	at     clock.Duration
}

// markOf returns the first section that a client enters, and the first resource that it writes to.
func markOf(h *history.History, client int) (m mark) {
	for i := range h.All {
		switch e := &h.All[i]; {
		case int(e.Client) != client:
		case e.Kind == history.Entered:
			m.section, m.unfenced = cmp.Or(m.section, h.Text(e.Key)), true
		case event.IsWrite(e):
			m.resource = cmp.Or(m.resource, h.Text(event.Resource(e)))
			m.unfenced = m.unfenced || event.IsUnfencedWrite(e)
		}
	}
	return m
}

// starts yields each time that a client which is no host begins the work, in the order of the events that show it.
func (m mark) starts(h *history.History) iter.Seq[start] {
	return func(yield func(start) bool) {
		for i := range h.All {
			e := &h.All[i]
			if !m.isEntry(h, e) && (m.section != "" || !m.isWrite(h, e)) || h.Scenario.Clients[e.Client].Host {
				continue
			}
			at := e.At
			if e.Kind == history.Used && event.ReadStep(e) > 0 {
				at = h.Event(event.ReadStep(e)).At
			}
			if !yield(start{int(e.Client), clock.Duration(at)}) {
				return
			}
		}
	}
}

func (m mark) isEntry(h *history.History, e *history.Event) bool {
	return e.Kind == history.Entered && h.Text(e.Key) == m.section
}

func (m mark) isWrite(h *history.History, e *history.Event) bool {
	return event.IsWrite(e) && h.Text(event.Resource(e)) == m.resource
}

// A handover is what a run shows of a holder and its rivals, between two instants.
type handover struct {
	wrote, left clock.Duration // the holder's last write, and the end of its last section; 0: none
	rival       clock.Duration // when the first rival begins; never: none does
}

// last returns when the holder last works.
func (s handover) last() clock.Duration { return max(s.wrote, s.left) }

// instant is longer than code takes to enter a section, see that it is too late, and leave.
const instant = 10 * time.Microsecond

func (m mark) handover(h *history.History, holder int, from, until clock.Duration) handover {
	s := handover{rival: never}
	for begun := range m.starts(h) {
		if begun.client != holder && from <= begun.at && begun.at < until {
			s.rival = min(s.rival, begun.at)
		}
	}
	entered := map[event.Section]int64{}
	for i := range h.All {
		switch e, at := &h.All[i], clock.Duration(h.All[i].At); {
		case int(e.Client) != holder || at >= until:
		case m.isEntry(h, e):
			entered[event.SectionOf(e)] = e.At
		case at < from:
		case m.isWrite(h, e):
			s.wrote = at
		case e.Kind == history.Left:
			if since, ours := entered[event.SectionOf(e)]; ours && e.At-since > int64(instant) {
				s.left = at
			}
			delete(entered, event.SectionOf(e))
		}
	}
	if len(entered) > 0 { // it is still inside
		s.left = until
	}
	return s
}

// end returns when the work ends that a client begins at some time.
func (m mark) end(h *history.History, begun start) clock.Duration {
	for i := range h.All {
		e := &h.All[i]
		ends := e.Kind == history.Left && h.Text(e.Key) == m.section || m.section == "" && m.isWrite(h, e)
		if ends && int(e.Client) == begun.client && clock.Duration(e.At) >= begun.at {
			return clock.Duration(e.At)
		}
	}
	return clock.Duration(h.End)
}

// workplaces returns the hosts that read or write a resource for a client.
func workplaces(h *history.History, client int) (hosts []string) {
	for i := range h.All {
		if e := &h.All[i]; event.ByHandler(e) && int(e.Client) == client {
			hosts = append(hosts, h.Scenario.Place(int(e.Node)))
		}
	}
	return hosts
}
