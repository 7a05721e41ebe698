package aim

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/settings"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file finds a run in which a holder does a piece of work, and the requests after which it can be cut off.

// edgeLatency hides less than the precision, although a first connection takes some twenty messages.
const edgeLatency = clock.Duration(10 * time.Microsecond)

// A stage is a run without faults in which the holder's clock is as slow as the space allows, and all others are as fast.
type stage struct {
	sc     scenario.Scenario
	mark   mark
	holder int

	// alone says that the holder works without the other clients, which then have latecomers. Otherwise they all
	// run from the beginning.
	alone bool

	begin       clock.Duration   // of the holder's first work
	ends        []clock.Duration // when it writes, or leaves a section
	sections    []span           // in which it is
	requests    []request        // those of the holder, in the order of their replies
	spared      []string         // the hosts that it needs for its work
	hasServices bool             // see spareServices
	outsiders   []string         // the machines that it does without, to have a bare majority

	rivals []int // the clients that may compete with the holder, the likeliest first

	// latecomers start only after the stage's work, in a stage that is alone. A trial moves a rival by the start of the first.
	// They are the rivals or, if the work is done for a user's request, the other users.
	latecomers []int

	ownTTL    clock.Duration // see Margin
	ownFactor int64

	followsUser bool // a user has sent the holder a request by the time of its work
}

type span struct{ from, until clock.Duration }

// A request is one that was answered.
type request struct {
	Target
	id        callID
	goroutine uint64 // by the function at its root
	answered  clock.Duration
	callee    int // the client or host; -1: a server
}

// worstClocks returns the clocks under which a lease may be the shortest. With a Skew, a clock can't both start at the
// limit and drift on.
func (s *Search) worstClocks() []func(holder string) settings.Clocks {
	if s.settings.Skew != nil {
		return []func(string) settings.Clocks{
			func(holder string) settings.Clocks { return settings.Clocks{Slow: holder, Ahead: holder} },
			func(holder string) settings.Clocks { return settings.Clocks{Behind: holder} },
		}
	}
	return []func(string) settings.Clocks{
		func(holder string) settings.Clocks { return settings.Clocks{Slow: holder, Behind: holder} },
	}
}

// anyone is no client.
const anyone = -1

// withoutLatency returns a scenario in which messages take next to no time, unless the space fixes their latency, or the
// code would then retry so often that a run takes long.
func (s *Search) withoutLatency(sc scenario.Scenario) scenario.Scenario {
	quick := sc
	for _, path := range []*network.Path{&quick.Network.Request, &quick.Network.Reply} {
		path.Delay = network.Delay{Min: min(path.Delay.Min, edgeLatency)}
	}
	if s.isBusy || !space.Contains(s.Space, quick, sc) {
		return sc
	}
	return quick
}

// rivals returns the numbers of the clients that may compete with a holder.
func rivals(sc *scenario.Scenario, holder int) (numbers []int) {
	for i, c := range sc.Clients {
		if i != holder && !c.Host {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// stage returns nil unless a client does the work in the run, which may be nil.
func (r *Run) stage(p workKind, holder int) *stage {
	if r == nil {
		return nil
	}
	m, client, ok := r.markOf(p, holder)
	if !ok || client != holder {
		return nil
	}
	h := r.History
	st := &stage{sc: r.Scenario, mark: m, holder: holder, begin: never, spared: workplaces(h, holder), rivals: rivals(&r.Scenario, holder)}
	for i := range h.All {
		e := &h.All[i]
		if int(e.Client) != holder {
			continue
		}
		if at, ok := m.begins(h, e); ok {
			st.begin = min(st.begin, at)
		}
		if m.isEntry(h, e) {
			left := clock.Duration(h.End)
			if step := r.leaves(e); step <= h.Len() {
				left = clock.Duration(h.Event(step).At)
			}
			st.sections = append(st.sections, span{clock.Duration(e.At), left})
		}
		if m.isWrite(h, e) || m.isSection && e.Kind == history.Left && h.Text(e.Key) == m.name {
			st.ends = append(st.ends, clock.Duration(e.At))
		}
	}
	if grant := event.LastGrant(h, holder, int64(st.begin)); grant != nil {
		st.ownTTL, st.ownFactor = clock.Duration(event.TTL(grant)), event.GrantedFactor(h, grant)
	}
	st.followsUser = r.isAskedByUser(holder, st.begin)
	horizon := FaultsEnd(&st.sc)
	if o := m.handover(h, holder, 0, horizon); !o.inside && st.begin < horizon {
		horizon = max(o.last(), st.begin)
	}
	st.requests = r.requests(holder, st.spared, horizon)
	return st
}

// requests returns those of a client that are answered by some time, except the ones that go to some machines.
func (r *Run) requests(client int, except []string, by clock.Duration) (list []request) {
	h, heard := r.History, map[event.Message]int64{}
	for i := range h.All {
		if e := &h.All[i]; e.Kind == history.Heard && int(e.Client) == client && heard[event.MessageOf(e)] == 0 {
			heard[event.MessageOf(e)] = e.At
		}
	}
	for n := range h.Calls {
		c := &h.Calls[n]
		if c.Client != client || !event.IsRequest(c) || !isStrikable(h, c) || clock.Duration(c.At) > by {
			continue
		}
		e, note := &h.All[c.Step-1], r.Notes.Call(n)
		q := request{id: r.idOf(n), goroutine: note.Caller.Root, answered: clock.Duration(e.At), callee: -1}
		if c.IsCommand() {
			q.answered = clock.Duration(heard[event.MessageOf(e)])
		} else if c.ToPeer {
			q.answered, q.callee = clock.Duration(note.Answered), int(e.Node)-h.Scenario.PlaceOf(0)
		}
		isWork := c.ToPeer && slices.Contains(except, h.Scenario.Clients[q.callee].Name)
		if 0 < q.answered && q.answered <= by && !isWork {
			q.Target = r.target(n)
			list = append(list, q)
		}
	}
	slices.SortStableFunc(list, func(a, b request) int { return cmp.Compare(a.answered, b.answered) })
	return list
}

// settling returns a time that is longer than it takes to open a connection.
func (st *stage) settling() clock.Duration { return instant + 30*latency(&st.sc) }

// before returns the requests that are answered by some time.
func (st *stage) before(by clock.Duration) []request {
	n, _ := slices.BinarySearchFunc(st.requests, by+1, func(q request, at clock.Duration) int { return cmp.Compare(q.answered, at) })
	return st.requests[:n]
}

// An anchor is a moment after which the holder is cut off: the end of the requests that may give or renew its lease.
type anchor struct {
	renewal callID         // of the first of them, or zero for the grant
	began   clock.Duration // when that was sent
	at      clock.Duration // when the last is answered
}

// grant returns the anchor before the first work. Any request until then may be the one that starts the lease.
func (st *stage) grant() (_ anchor, ok bool) {
	before := st.before(st.begin)
	if len(before) == 0 {
		return anchor{}, false
	}
	a := anchor{began: never, at: before[len(before)-1].answered}
	for _, q := range slices.Backward(before) {
		if a.began == never || q.answered+st.settling() >= a.began {
			a.began = min(a.began, q.at())
		}
	}
	return a, true
}

// renewals returns an anchor for each burst of requests after that. A burst is what a goroutine sends without a break,
// such as a transaction. It ends where the holder does some of its work.
func (st *stage) renewals() (anchors []anchor) {
	const longest = 32
	type burst struct{ anchor, size int }
	latest := map[uint64]burst{} // by goroutine
	for _, q := range st.requests[len(st.before(st.begin)):] {
		b, known := latest[q.goroutine]
		goesOn := known && b.size < longest && q.at() <= anchors[b.anchor].at+st.settling()
		if goesOn && st.nextEnd(anchors[b.anchor].at) > q.answered {
			anchors[b.anchor].at = q.answered
		} else {
			b = burst{anchor: len(anchors)}
			anchors = append(anchors, anchor{q.id, q.at(), q.answered})
		}
		latest[q.goroutine] = burst{b.anchor, b.size + 1}
	}
	return st.withWork(anchors)
}

// withWork returns the anchors on which work may rest in a way of its own. Outside of a section, that is not so if another
// of its sort comes before the next work, or if a peer or a handler asks for its next lease.
func (st *stage) withWork(anchors []anchor) (kept []anchor) {
	ofGrant, next := map[callID]bool{}, map[callID]clock.Duration{}
	for _, q := range st.before(st.begin) {
		ofGrant[q.id] = true
	}
	for _, a := range slices.Backward(anchors) {
		isInside := slices.ContainsFunc(st.sections, func(s span) bool { return s.from < a.at && a.at < s.until })
		again := cmp.Or(next[a.renewal], never)
		enters := slices.ContainsFunc(st.sections, func(s span) bool { return a.at <= s.from && s.from < again })
		precedesWork, isGrant := enters || st.nextEnd(a.at) < again, ofGrant[a.renewal] && (!st.alone || st.isOnRequest())
		if isInside || precedesWork && !isGrant {
			kept = append(kept, a)
		}
		next[a.renewal] = a.at
	}
	slices.Reverse(kept)
	return kept
}

// nextEnd returns when the holder next writes or leaves a section, or never.
func (st *stage) nextEnd(from clock.Duration) clock.Duration {
	if i, _ := slices.BinarySearch(st.ends, from); i < len(st.ends) {
		return st.ends[i]
	}
	return never
}
