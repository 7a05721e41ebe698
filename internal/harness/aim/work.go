package aim

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/drawn"
	"driftlock/internal/model/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file reads from a history when clients work. Work is what the test has marked with p.Critical or p.Resource.

const never = clock.Duration(scenario.Never)

// instant is longer than code takes to enter a section, see that it is too late, and leave.
const instant = clock.Duration(10 * time.Microsecond)

// A piece is work that one lease protects: a section with the resources that are written in it, or a resource that is
// written outside of any.
type piece struct {
	name      string
	isSection bool
}

func (p piece) family() piece { return piece{Family(p.name), p.isSection} }

// A workKind is a piece, with all for which it stands. Those have its name, or are marked by the same
// lines of code with a name of the same Family, as "job-7" and "job-8" are.
type workKind struct {
	piece
	stack uint64 // see callsite.Caller; 0: not known

	isSibling bool // it stands for its own name alone: see planSibling
	sample    int  // above 0, it is measured with further inputs: see planInputSamples
}

func (k workKind) has(w marking) bool {
	isSameCode := w.stack == k.stack || w.stack == 0 || k.stack == 0
	return w.piece == k.piece || isSameCode && !k.isSibling && w.family() == k.family()
}

// A workIndex has the pieces that runs have shown.
type workIndex struct {
	seen         map[piece]bool
	kinds        []workKind
	roles        map[workKind][]role
	sampled      map[workKind][]clock.Duration // the TTL before each piece of a kind that is measured
	inputSamples map[workKind][][]drawn.Value  // of each set of inputs with which a kind is measured
	families     map[piece]bool
	inside       map[string]bool // the families of the resources that calm runs write in a section
}

// See adds an entry for each new piece of work in a run. So work that only a fault or a random scenario brings to light
// is not left out in silence.
func (s *Search) See(r *Run) { s.see(r, false) }

func (s *Search) see(r *Run, isCalm bool) {
	if r == nil || !s.measures {
		return
	}
	if s.work.seen == nil {
		s.work = workIndex{seen: map[piece]bool{}, families: map[piece]bool{}, inside: map[string]bool{}}
		s.work.roles, s.work.sampled = map[workKind][]role{}, map[workKind][]clock.Duration{}
		s.work.inputSamples = map[workKind][][]drawn.Value{}
	}
	for _, w := range r.marked() {
		if isCalm && w.isSection && w.resource != "" {
			s.work.inside[Family(w.resource)] = true
		}
		if s.work.seen[w.piece] || !isCalm && !w.isSection && s.work.inside[Family(w.name)] { // a fault has made the write late
			continue
		}
		s.work.seen[w.piece] = true
		mayBeDrawn := s.mayHaveDrawnName(r, w)
		isBeyondCap := mayBeDrawn && len(s.work.kinds) > MaxPieces // an entry says so already
		if i := slices.IndexFunc(s.work.kinds, func(k workKind) bool { return k.has(w) }); i >= 0 {
			s.planSibling(s.work.kinds[i], r, w)
		} else if !isBeyondCap {
			kind, isNamesake := workKind{piece: w.piece, stack: w.stack}, s.work.families[w.family()] || mayBeDrawn
			s.work.kinds, s.work.families[w.family()] = append(s.work.kinds, kind), true
			s.work.sampled[kind] = []clock.Duration{r.ttlBefore(w)}
			s.work.inputSamples[kind] = [][]drawn.Value{r.firstValues(w)}
			s.noteInputsOf(kind, r, w)
			s.planMargin(kind, anyone, isNamesake)
		}
	}
	if isCalm {
		s.noteRoles(r)
		s.planInputSamples(r)
	}
}

// A marking is the entry into a section, or a write.
type marking struct {
	piece
	*history.Event
	resource string // of a write
	stack    uint64 // of the call that has marked the piece
}

// marked returns the markings of a run. A write belongs to a section that its own goroutine is in.
func (r *Run) marked() (list []marking) {
	type section struct {
		*history.Event
		goroutine string
		stack     uint64
	}
	h := r.History
	var open []section
	for n := range h.Calls {
		c := &h.Calls[n]
		if !event.IsWork(c.Name) {
			continue
		}
		e, goroutine, stack := &h.All[c.Step-1], r.Notes.Call(n).Goroutine, r.Notes.Call(n).Caller.Stack
		if goroutine == "" { // the run has the lines of only a few calls, which would tell work apart by chance
			stack = 0
		}
		open = slices.DeleteFunc(open, func(in section) bool { return r.leaves(in.Event) < c.Step })
		switch e.Kind {
		case history.Entered:
			open = append(open, section{e, goroutine, stack})
			list = append(list, marking{piece: piece{c.Key, true}, Event: e, stack: stack})
		case history.Used:
			m := marking{piece{c.Key, false}, e, c.Key, stack}
			for _, in := range slices.Backward(open) {
				isOwn := event.ProcessOf(in.Event) == event.ProcessOf(e) && (in.goroutine == goroutine || event.ByHandler(e))
				if isOwn {
					m.piece, m.stack = piece{h.Text(in.Key), true}, in.stack
					break
				}
			}
			list = append(list, m)
		}
	}
	return list
}

// leaves returns the step at which a section ends, or one after the last.
func (r *Run) leaves(entered *history.Event) int {
	if r.left == nil {
		r.left = map[event.Section]int{}
		for i := range r.History.All {
			if e := &r.History.All[i]; e.Kind == history.Left {
				r.left[event.SectionOf(e)] = i + 1
			}
		}
	}
	return cmp.Or(r.left[event.SectionOf(entered)], r.History.Len()+1)
}

// A mark names the events of one piece of work exactly, because a rival for job-7 is none for job-8.
type mark struct {
	workKind
	resources []string
	unfenced  bool // some of it has no fencing token
}

// markOf returns the first piece of a kind that a client does in the fault phase, and who that is. It prefers one client,
// and then the name of the kind.
func (r *Run) markOf(kind workKind, preferred int) (m mark, client int, ok bool) {
	list := slices.DeleteFunc(r.marked(), func(w marking) bool {
		isLate := clock.Duration(w.At) >= FaultsEnd(&r.Scenario)
		return isLate || r.Scenario.Clients[w.Client].Host || !kind.has(w)
	})
	if len(list) == 0 {
		return mark{}, 0, false
	}
	byPreferred := slices.IndexFunc(list, func(w marking) bool { return int(w.Client) == preferred })
	withName := slices.IndexFunc(list, func(w marking) bool { return int(w.Client) == preferred && w.piece == kind.piece })
	first := list[max(0, byPreferred, withName)]
	m.workKind = workKind{piece: first.piece, stack: first.stack}
	for _, w := range list {
		if w.piece != m.piece {
			continue
		}
		m.unfenced = m.unfenced || w.Kind == history.Entered || event.IsUnfencedWrite(w.Event)
		if w.resource != "" && !slices.Contains(m.resources, w.resource) {
			m.resources = append(m.resources, w.resource)
		}
	}
	return m, int(first.Client), true
}

func (m *mark) isEntry(h *history.History, e *history.Event) bool {
	return m.isSection && e.Kind == history.Entered && h.Text(e.Key) == m.name
}

// isWrite also counts one that the resource refuses: the client has worked all the same.
func (m *mark) isWrite(h *history.History, e *history.Event) bool {
	return e.Kind == history.Used && slices.Contains(m.resources, h.Text(event.Resource(e)))
}

// begins returns when the work began, if an event shows that: the entry into a section, or else the read on which a
// write rests.
func (m *mark) begins(h *history.History, e *history.Event) (at clock.Duration, ok bool) {
	switch {
	case m.isEntry(h, e):
	case m.isSection || !m.isWrite(h, e):
		return 0, false
	case event.ReadStep(e) > 0:
		return clock.Duration(h.Event(event.ReadStep(e)).At), true
	}
	return clock.Duration(e.At), true
}

// A handover is what a run shows of a holder and its rivals, between two instants.
type handover struct {
	wrote, left clock.Duration // the holder's last write, and the end of its last section; 0: none
	inside      bool           // it is still in a section at the end
	since       clock.Duration // when it entered that last section
	begins      clock.Duration // when the first rival begins; never: none does
}

// last returns when the holder last works.
func (o handover) last() clock.Duration { return max(o.wrote, o.left) }

func (m *mark) handover(h *history.History, holder int, from, until clock.Duration) handover {
	o := handover{begins: never}
	entered := map[event.Section]clock.Duration{}
	for i := range h.All {
		e := &h.All[i]
		at := clock.Duration(e.At)
		if int(e.Client) != holder {
			if began, ok := m.begins(h, e); ok && from <= began && began < until && !h.Scenario.Clients[e.Client].Host {
				o.begins = min(o.begins, began)
			}
			continue
		}
		switch {
		case at >= until:
		case m.isEntry(h, e):
			entered[event.SectionOf(e)] = at
		case m.isWrite(h, e) && at >= from:
			o.wrote = at
		case e.Kind == history.Left:
			if since, ours := entered[event.SectionOf(e)]; ours && at >= from && at-since > instant {
				o.left, o.since = at, since
			}
			delete(entered, event.SectionOf(e))
		}
	}
	if len(entered) > 0 {
		o.left, o.inside = until, true
	}
	return o
}

// workplaces returns the hosts that read or write a resource for a client.
func workplaces(h *history.History, client int) (hosts []string) {
	for i := range h.All {
		if e := &h.All[i]; event.ByHandler(e) && int(e.Client) == client {
			hosts = append(hosts, h.Scenario.Place(int(e.Node)))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
