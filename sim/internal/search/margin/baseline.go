package margin

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// A measurement cuts the holder off just after a request that has granted or renewed its lease. But nothing says which
// requests those are. So this file reads a run without faults, and lists the moments that may be the right ones, which
// are the cut points:
//
//	0 s  the holder sends SET NX, and then GET  the cut point of the grant is the last reply before the work
//	0 s  it enters its critical section
//	3 s  it sends PEXPIRE                       a cut point of a renewal
//	4 s  it sends WATCH, GET, MULTI and EXEC    one more, because they follow each other without a break
//	5 s  it leaves the section
//
// Trials show later whether the requests of a cut point really renew the lease.

// A baseline is a run without faults in which the holder's clock is as slow as the space allows, and all others are as
// fast.
type baseline struct {
	sc     scenario.Scenario
	work   workMatcher
	holder int

	// alone says that the holder works without the other clients, which start late. Otherwise all clients run from the
	// beginning.
	alone bool

	workBegins        clock.Duration   // when the holder first works
	workEnds          []clock.Duration // when it writes, or leaves a section
	sections          []span           // when the holder is in a section
	allRequests       []request        // those of the holder, in the order of their replies
	requests          []request        // the same without those to reachableHosts, which have no part in the lease
	reachableHosts    []string         // the hosts that it needs for its work
	hasServices       bool             // see keepServicesReachable
	unreachableVoters []string         // the machines that it does without, to have a bare majority

	rivals []int // the clients that may compete with the holder, the likeliest first

	// lateStarters start only after the fault phase, if the holder works alone. A trial moves a rival by the start of the
	// first. They are the rivals or, if the work is done for a user's request, the other users.
	lateStarters []int

	ownTTL    clock.Duration // see searchplan.Margin.OwnTTL
	ownFactor int64

	keys []lockKey // that the holder has set, in order

	followsUser bool // a user has sent the holder a request by the time of its work
}

type span struct{ from, until clock.Duration }

func (s span) has(at clock.Duration) bool { return s.from <= at && at < s.until }

// A request is a call to another machine that has had its reply.
type request struct {
	target.Target
	id        target.CallID
	goroutine uint64 // by the function at its root
	answered  clock.Duration
	callee    int // the client or host; -1: a server
}

// baselineOf returns nil unless a client does the work in the run, which may be nil.
func baselineOf(r *outcome.Outcome, p target.WorkKind, holder int) *baseline {
	if r == nil {
		return nil
	}
	m, client, ok := firstWork(r, p, holder)
	if !ok || client != holder {
		return nil
	}
	h := r.History
	b := &baseline{sc: r.Scenario, work: m, holder: holder, workBegins: never}
	b.reachableHosts, b.rivals = workplaces(h, holder), target.Rivals(&r.Scenario, holder)
	for i := range h.All {
		e := &h.All[i]
		if int(e.Client) != holder {
			continue
		}
		if at, ok := m.begins(h, e); ok {
			b.workBegins = min(b.workBegins, at)
		}
		if ttl, ok := target.LockTTL(e); ok {
			b.keys = append(b.keys, lockKey{clock.Duration(e.At), ttl})
		}
		if m.isEntry(h, e) {
			left := clock.Duration(h.End)
			if step := r.LeavesAt(e); step <= h.Len() {
				left = clock.Duration(h.Event(step).At)
			}
			b.sections = append(b.sections, span{clock.Duration(e.At), left})
		}
		if m.isWrite(h, e) || m.IsSection && e.Kind == history.Left && h.Text(e.Key) == m.Name {
			b.workEnds = append(b.workEnds, clock.Duration(e.At))
		}
	}
	if grant := event.LastGrant(h, holder, int64(b.workBegins)); grant != nil {
		b.ownTTL, b.ownFactor = clock.Duration(event.TTL(grant)), event.GrantedFactor(h, grant)
	}
	b.followsUser = r.IsAskedByUser(holder, b.workBegins)
	horizon := target.FaultsEnd(&b.sc)
	if o := m.timesIn(h, holder, 0, horizon); !o.isStillInside && b.workBegins < horizon {
		horizon = max(o.holderExits(), b.workBegins)
	}
	b.allRequests = answeredRequests(r, holder, nil, horizon)
	b.requests = slices.DeleteFunc(slices.Clone(b.allRequests), b.isToReachableHost)
	return b
}

// answeredRequests returns the requests of a client that are answered by some time, except the ones that go to some
// machines.
func answeredRequests(r *outcome.Outcome, client int, except []string, by clock.Duration) (list []request) {
	h, received := r.History, map[event.Message]int64{}
	for i := range h.All {
		if e := &h.All[i]; e.Kind == history.Received && int(e.Client) == client && received[event.MessageOf(e)] == 0 {
			received[event.MessageOf(e)] = e.At
		}
	}
	for n := range h.Calls {
		c := &h.Calls[n]
		if c.Client != client || !event.IsRequest(c) || !target.CanBeHit(h, c) || clock.Duration(c.At) > by {
			continue
		}
		e, note := &h.All[c.Step-1], r.Notes.Call(n)
		q := request{id: r.IDOf(n), goroutine: note.Caller.Root, answered: clock.Duration(e.At), callee: -1}
		if c.IsCommand() {
			q.answered = clock.Duration(received[event.MessageOf(e)])
		} else if c.ToPeer {
			q.answered, q.callee = clock.Duration(note.Answered), int(e.Node)-h.Scenario.PlaceOf(0)
		}
		isWork := c.ToPeer && slices.Contains(except, h.Scenario.Clients[q.callee].Name)
		if 0 < q.answered && q.answered <= by && !isWork {
			q.Target = r.Target(n)
			list = append(list, q)
		}
	}
	slices.SortStableFunc(list, func(a, b request) int { return cmp.Compare(a.answered, b.answered) })
	return list
}

func (b *baseline) isToReachableHost(q request) bool {
	return q.callee >= 0 && slices.Contains(b.reachableHosts, b.sc.Clients[q.callee].Name)
}

// connectTime returns a time that is longer than it takes to open a connection.
func (b *baseline) connectTime() clock.Duration { return instant + 30*target.Latency(&b.sc) }

// answeredBy returns the requests that are answered by some time.
func (b *baseline) answeredBy(by clock.Duration) []request {
	compare := func(q request, at clock.Duration) int { return cmp.Compare(q.answered, at) }
	n, _ := slices.BinarySearchFunc(b.requests, by+1, compare)
	return b.requests[:n]
}

// A cutPoint is a moment after which the holder is cut off: the end of the requests that may give or renew its lease.
type cutPoint struct {
	renewal      target.CallID  // the first of those requests, or zero for the grant
	firstSent    clock.Duration // when the first request was sent
	lastAnswered clock.Duration // when the last reply arrived
}

// grant returns the cut point before the first work. Any request until then may be the one that starts the lease.
func (b *baseline) grant() (_ cutPoint, ok bool) {
	before := b.answeredBy(b.workBegins)
	if len(before) == 0 {
		return cutPoint{}, false
	}
	a := cutPoint{firstSent: never, lastAnswered: before[len(before)-1].answered}
	for _, q := range slices.Backward(before) {
		if a.firstSent == never || q.answered+b.connectTime() >= a.firstSent {
			a.firstSent = min(a.firstSent, q.SentAt())
		}
	}
	return a, true
}

// renewals returns a cut point for each burst of requests after the grant. A burst is what a goroutine sends without a
// break, such as a transaction. It ends where the holder does some of its work.
func (b *baseline) renewals() (points []cutPoint) {
	const longest = 32 // requests in a burst. Fewer would split a transaction, and more would hide a renewal in a busy loop
	type burst struct{ point, size int }
	latest := map[uint64]burst{} // by goroutine
	for _, q := range b.requests[len(b.answeredBy(b.workBegins)):] {
		run, known := latest[q.goroutine]
		goesOn := known && run.size < longest && q.SentAt() <= points[run.point].lastAnswered+b.connectTime()
		if goesOn && b.nextEnd(points[run.point].lastAnswered) > q.answered {
			points[run.point].lastAnswered = q.answered
		} else {
			run = burst{point: len(points)}
			points = append(points, cutPoint{q.id, q.SentAt(), q.answered})
		}
		latest[q.goroutine] = burst{run.point, run.size + 1}
	}
	return b.withWork(points)
}

// withWork drops the cut points that can't have a margin of their own. Each one inside a section is kept. Another is
// dropped if the holder repeats its request before it next works, or if it is the request with which a peer or a handler
// gets its next lease.
func (b *baseline) withWork(points []cutPoint) (kept []cutPoint) {
	ofGrant, next := map[target.CallID]bool{}, map[target.CallID]clock.Duration{}
	for _, q := range b.answeredBy(b.workBegins) {
		ofGrant[q.id] = true
	}
	for _, a := range slices.Backward(points) {
		isInside := slices.ContainsFunc(b.sections, func(s span) bool { return s.from < a.lastAnswered && a.lastAnswered < s.until })
		again := cmp.Or(next[a.renewal], never)
		enters := slices.ContainsFunc(b.sections, func(s span) bool { return a.lastAnswered <= s.from && s.from < again })
		precedesWork, isGrant := enters || b.nextEnd(a.lastAnswered) < again, ofGrant[a.renewal] && (!b.alone || b.isOnRequest())
		if isInside || precedesWork && !isGrant {
			kept = append(kept, a)
		}
		next[a.renewal] = a.lastAnswered
	}
	slices.Reverse(kept)
	return kept
}

// nextEnd returns when the holder next writes or leaves a section, or never.
func (b *baseline) nextEnd(from clock.Duration) clock.Duration {
	if i, _ := slices.BinarySearch(b.workEnds, from); i < len(b.workEnds) {
		return b.workEnds[i]
	}
	return never
}
