package lease

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A world is one lease, its servers, and the requests in flight. Requests are executed and answered at any time, in
// any order, or never. Servers have exact clocks, so validity and TTL are the same.
type world struct {
	lease    Lease
	now      time.Time
	expires  []time.Time // of our key on each server
	forgets  bool        // servers may lose keys
	extends  []*extendInFlight
	messages []*message

	deadline time.Time // the last that the lease had
	over     bool      // the lease was seen released, lost or expired
	broken   bool      // another client could have had the lock while the lease was valid
}

type extendInFlight struct {
	pool    *Extension
	servers []int // by the node number in the lock that sends it
	attempt ExtendAttempt
	tally   Tally
	doomed  bool // the world was broken before the first attempt of its pool
}

// A message is an extend, or else a backfill, on its way to one server and back.
type message struct {
	extend       *extendInFlight
	node, server int
	ttl          time.Duration
	executed     bool
	answer       Answer
}

func drawTerms(t *rapid.T) Terms {
	ttl := rapid.SampledFrom([]time.Duration{10 * second, 3 * second, 30 * second}).Draw(t, "TTL")
	return Terms{ttl, ttl}
}

// newWorld grants a lease, often on a bare quorum.
func newWorld(t *rapid.T) *world {
	n, terms := rapid.SampledFrom([]int{3, 5, 4, 1}).Draw(t, "servers"), drawTerms(t)
	w := &world{now: at(0), expires: make([]time.Time, n), forgets: rapid.Bool().Draw(t, "servers forget")}
	w.lease = Attempt(n, terms, w.now)
	v, yes := w.lease.NewTally(Acquire, Via{n, true}), rapid.IntRange(n/2+1, n).Draw(t, "grants")
	for node := range n {
		answer := Others
		if node < yes {
			answer, w.expires[node] = Yes, w.now.Add(terms.TTL)
		}
		w.lease.Count(&v, node, answer)
		w.lease.Record(node, answer == Yes)
	}
	w.now = w.now.Add(second)
	if o := w.lease.Grant(&v, terms, 0, w.now); o != OK {
		t.Fatalf("the grant: outcome %d", o)
	}
	return w
}

// holding returns how many servers have the key until that time.
func (w *world) holding(until time.Time) (n int) {
	for _, expires := range w.expires {
		if !expires.Before(until) {
			n++
		}
	}
	return n
}

func (w *world) wait(t *rapid.T) {
	w.now = w.now.Add(rapid.SampledFrom([]time.Duration{second / 2, second, 2 * second}).Draw(t, "time"))
}

// beginExtend sends an attempt: a further one of an extension, or the first through any lock over these servers.
func (w *world) beginExtend(t *rapid.T) {
	x := &extendInFlight{doomed: w.broken}
	if len(w.extends) > 0 && rapid.Bool().Draw(t, "again") {
		*x = *rapid.SampledFrom(w.extends).Draw(t, "extension")
	} else {
		for server := range w.expires {
			x.servers = append(x.servers, server)
		}
		granted := rapid.Bool().Draw(t, "through the granting lock")
		if !granted {
			x.servers = rapid.Permutation(x.servers).Draw(t, "order")[:rapid.IntRange(1, len(x.servers)).Draw(t, "nodes")]
		}
		x.pool = new(NewExtension(Via{len(x.servers), granted}, drawTerms(t)))
	}
	var ended Outcome
	if x.attempt, ended = w.lease.BeginExtend(x.pool, w.now); ended != OK {
		return
	}
	x.tally, w.extends = w.lease.NewTally(Extend, x.pool.via), append(w.extends, x)
	for node, server := range x.servers {
		w.send(t, &message{extend: x, node: node, server: server, ttl: x.pool.terms.TTL})
	}
}

func (w *world) backfill(t *rapid.T) {
	ttl := drawTerms(t).TTL
	nodes := w.lease.BeginBackfill(ttl, w.now)
	for server := range w.expires {
		if nodes.Has(server) {
			w.send(t, &message{node: server, server: server, ttl: ttl})
		}
	}
}

// send takes a message some of its way.
func (w *world) send(t *rapid.T, m *message) {
	w.messages = append(w.messages, m)
	for range rapid.SampledFrom([]int{2, 2, 1, 0}).Draw(t, "legs") {
		if slices.Contains(w.messages, m) {
			w.move(m)
		}
	}
}

func (w *world) moveAny(t *rapid.T) {
	if len(w.messages) > 0 {
		w.move(rapid.SampledFrom(w.messages).Draw(t, "message"))
	}
}

// move has a server execute a request, or the client take its answer.
func (w *world) move(m *message) {
	x := m.extend
	if !m.executed {
		m.executed, m.answer = true, Gone
		hasKey, expires := w.expires[m.server].After(w.now), w.now.Add(m.ttl)
		if hasKey == (x != nil) {
			m.answer = Yes
			w.expires[m.server] = slices.MaxFunc([]time.Time{expires, w.expires[m.server]}, time.Time.Compare)
		}
		if x != nil { // a backfill's answer comes at once: see the limits of "Another lock" in docs/dev/lock-rules.md
			return
		}
	}
	w.messages = slices.DeleteFunc(w.messages, func(other *message) bool { return other == m })
	if x == nil && m.answer == Yes {
		w.lease.RecordBackfill(m.node)
	}
	if x != nil && x.pool.via.Granted {
		w.lease.Record(m.node, m.answer == Yes)
	}
	if x != nil {
		if w.lease.Count(&x.tally, m.node, m.answer); m.answer == Yes {
			x.pool.Confirm(m.node)
		}
	}
}

func (w *world) endExtend(t *rapid.T) {
	if len(w.extends) == 0 {
		return
	}
	x, outcome := w.extends[len(w.extends)-1-rapid.IntRange(0, len(w.extends)-1).Draw(t, "age")], OK
	if rapid.Bool().Draw(t, "by the pool") {
		outcome = w.lease.EndExtendByPool(x.pool, w.now)
	} else {
		outcome = w.lease.EndExtend(x.pool, x.attempt, &x.tally, w.now)
	}
	if outcome == OK && x.doomed {
		t.Fatalf("an extend hides that another client could have had the lock")
	}
	if outcome == OK && w.over {
		t.Fatalf("an extend has succeeded after the end")
	}
}

// disturb has a server forget the key, or now and then ends the lease.
func (w *world) disturb(t *rapid.T) {
	switch n := rapid.IntRange(0, 19).Draw(t, "disturbance"); {
	case n == 11:
		w.lease.Lose()
		w.over = true
	case n == 12:
		w.lease.BeginRelease(w.now)
		w.over = true
	case w.forgets:
		w.expires[n%len(w.expires)] = time.Time{}
	}
}

func (w *world) check(t *rapid.T) {
	deadline, n := w.lease.Deadline(), len(w.expires)
	if w.lease.Remaining(w.now) == 0 {
		if w.over = true; w.lease.Ended(w.now) == OK {
			t.Fatalf("the lease has no validity, and has not ended")
		}
		return
	}
	if w.over || deadline.Before(w.deadline) {
		t.Fatalf("the deadline has gone from %v to %v; the lease was over: %v", w.deadline, deadline, w.over)
	}
	if !w.forgets && 2*w.holding(deadline) <= n {
		t.Fatalf("only %d of %d servers keep the key until the deadline", w.holding(deadline), n)
	}
	w.deadline, w.broken = deadline, w.broken || 2*(n-w.holding(w.now.Add(1))) > n
}

// TestInvariants checks after each step that
//
//   - a quorum keeps the key until the deadline, unless servers forget keys,
//   - if they do, and another client could have had the lock, no later extend succeeds,
//   - the deadline never moves back, and a lease that has ended stays so.
func TestInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 10 { // a run is cheap, and a lease soon ends
			w := newWorld(t)
			t.Repeat(map[string]func(*rapid.T){
				"": w.check, "wait": w.wait, "move": w.moveAny, "backfill": w.backfill, "disturb": w.disturb,
				"begin extend": w.beginExtend, "end extend": w.endExtend,
				"extend": func(t *rapid.T) { w.beginExtend(t); w.endExtend(t) },
			})
		}
	})
}
