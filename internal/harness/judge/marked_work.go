package judge

import (
	"cmp"
	"iter"
	"slices"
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
	once              bool // only the holder's next section counts, because it may get the lease again
	oneOfSeveral      bool
}

// A start is the beginning of a client's work: of a section, or else of the read on which a write rests.
type start struct {
	client int
	at     clock.Duration
}

func (m mark) String() string { return cmp.Or(m.section, m.resource) }

// marksOf returns at least one mark, and at most three. The first has the first section that a client enters, and the
// first resource that it writes to. The others are its further sections or, if it has none, its further resources.
func marksOf(h *history.History, client int) []mark {
	const most = 3
	var sections, resources []mark
	add := func(list *[]mark, m mark) {
		if !slices.ContainsFunc(*list, func(known mark) bool { return keyFamily(known.String()) == keyFamily(m.String()) }) {
			*list = append(*list, m)
		}
	}
	for i := range h.All {
		switch e := &h.All[i]; {
		case int(e.Client) != client:
		case e.Kind == history.Entered && len(sections) < most:
			add(&sections, mark{section: h.Text(e.Key), unfenced: true})
		case event.IsWrite(e) && len(resources) < most:
			add(&resources, mark{resource: h.Text(event.Resource(e)), unfenced: event.IsUnfencedWrite(e)})
		}
	}
	marks := sections
	switch {
	case len(sections) == 0 && len(resources) == 0:
		return []mark{{}}
	case len(sections) == 0:
		marks = resources
	case len(resources) > 0:
		marks[0].resource = resources[0].resource
	}
	for i := range marks {
		marks[i].oneOfSeveral = len(marks) > 1
	}
	return marks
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
		case m.isWrite(h, e) && at >= from:
			s.wrote = at
		case e.Kind == history.Left:
			if since, ours := entered[event.SectionOf(e)]; ours && at >= from && e.At-since > int64(instant) {
				s.left = at
			}
			if delete(entered, event.SectionOf(e)); m.once && s.left > 0 {
				return s
			}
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
