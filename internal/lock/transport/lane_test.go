package transport

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"driftlock/internal/lock/protocol"

	"pgregory.net/rapid"
)

// TestLane drives a lane at random, over a server that executes some requests, answers fewer of
// them, and may be silent. It checks each sentence of the lane's documentation.
func TestLane(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := &laneModel{T: t, keys: map[string]bool{}}
		t.Repeat(map[string]func(*rapid.T){
			"acquire": func(t *rapid.T) { m.push(protocol.OpAcquire, fmt.Sprint(len(m.calls))) },
			"extend":  func(t *rapid.T) { m.push(protocol.OpExtend, m.anOwner()) },
			"release": func(t *rapid.T) { m.push(protocol.OpRelease, m.anOwner()) },
			"wait":    func(t *rapid.T) { m.now += time.Duration(rapid.IntRange(1, 40).Draw(t, "ms")) * ms },
			"take":    func(*rapid.T) { m.take() },
			"settle": func(t *rapid.T) {
				executed := rapid.IntRange(0, len(m.batch)).Draw(t, "executed")
				m.settle(executed, rapid.IntRange(0, executed).Draw(t, "answered"), rapid.Bool().Draw(t, "says that the rest was not sent"))
			},
		})
		m.recover()
	})
}

const (
	ms      = time.Millisecond
	laneTTL = 200 * ms
)

type laneModel struct {
	*rapid.T
	lane  Lane
	now   time.Duration
	calls []*laneCall // in the order of Push
	batch []*laneCall
	keys  map[string]bool // the owners of keys on the server
}

// A laneCall is a request and what became of it.
type laneCall struct {
	protocol.Request
	model    *laneModel
	until    time.Duration // it must not be sent later
	sent     int           // how often
	executed bool          // the server has executed it
	answered bool          // and the lane knows
	replies  []protocol.Reply
}

func (c *laneCall) String() string { return fmt.Sprint(c.Op, " ", c.Owner) }

func (c *laneCall) Receive(r protocol.Reply) {
	if c.replies = append(c.replies, r); len(c.replies) > 1 {
		c.model.Fatalf("%v got %d replies: %v", c, len(c.replies), c.replies)
	}
	if c.Op == protocol.OpRelease { // its acquire may have been on the way until now
		c.until = c.model.now + c.TTL
	}
}

// owed reports whether c is a release that failed and must be sent again.
func (c *laneCall) owed() bool {
	return c.Op == protocol.OpRelease && len(c.replies) > 0 && c.replies[0].Err != nil && !c.answered && c.until > c.model.now
}

func (m *laneModel) find(op protocol.Op, owner string) *laneCall {
	i := slices.IndexFunc(m.calls, func(c *laneCall) bool { return c.Op == op && c.Owner == owner })
	if i < 0 {
		return nil
	}
	return m.calls[i]
}

// anOwner draws an owner that has not been released.
func (m *laneModel) anOwner() string {
	var owners []string
	for _, c := range m.calls {
		if c.Op == protocol.OpAcquire && m.find(protocol.OpRelease, c.Owner) == nil {
			owners = append(owners, c.Owner)
		}
	}
	if len(owners) == 0 {
		m.Skip("every owner was released")
	}
	return rapid.SampledFrom(owners).Draw(m.T, "owner")
}

func (m *laneModel) push(op protocol.Op, owner string) {
	wait := time.Duration(rapid.IntRange(0, 50).Draw(m.T, "patience")) * ms
	c := &laneCall{model: m, Request: protocol.Request{Op: op, Key: "k", Owner: owner, TTL: laneTTL}, until: m.now + wait}
	if op == protocol.OpRelease {
		c.until = 1 << 62
	}
	m.calls = append(m.calls, c)
	m.lane.Push(m.now, &c.Request, wait, c)
}

func (m *laneModel) take() {
	ready, reqs := m.lane.Ready(m.now), m.lane.Take(m.now)
	if len(m.batch) > 0 {
		if ready || reqs != nil {
			m.Fatal("a second batch is under way")
		}
		return
	}
	for _, r := range reqs {
		c := m.calls[slices.IndexFunc(m.calls, func(c *laneCall) bool { return &c.Request == r })]
		if c.until <= m.now || c.answered || len(c.replies) > 0 && !c.owed() {
			m.Errorf("%v is sent, but nobody needs it any more", c)
		}
		if a := m.find(protocol.OpAcquire, c.Owner); c.Op == protocol.OpRelease && a.sent == 0 && m.now < a.until+laneTTL {
			m.Errorf("%v is sent, but its acquire was not", c)
		}
		c.sent++
		m.batch = append(m.batch, c)
	}
	var want []*laneCall // what was owed first, and then the rest in order
	for _, c := range m.batch {
		if c.owed() {
			want = append(want, c)
		}
	}
	for _, c := range m.calls {
		if c.owed() && len(m.batch) > 0 && !slices.Contains(want, c) {
			m.Errorf("%v must be sent again, but is not in the batch", c)
		}
		if len(c.replies) == 0 {
			want = append(want, c)
		}
	}
	if !slices.Equal(m.batch, want) {
		m.Errorf("the batch has %v, want %v", m.batch, want)
	}
}

// settle ends the batch. The server has executed the first requests, and answered some of these.
// Unsent says that the client knows which ones were not sent.
func (m *laneModel) settle(executed, answered int, unsent bool) {
	if len(m.batch) == 0 {
		return
	}
	replies, first := make([]protocol.Reply, len(m.batch)), make([]bool, len(m.batch))
	for i, c := range m.batch {
		r := protocol.Reply{Err: protocol.ErrNoAnswer}
		if i < executed {
			c.executed = true
			r = protocol.Reply{Status: m.execute(c)}
		} else if unsent {
			r.Err = protocol.ErrUnsent
		}
		if i >= answered && i < executed {
			r = protocol.Reply{Err: protocol.ErrNoAnswer}
		}
		replies[i], first[i], c.answered = r, len(c.replies) == 0, i < answered
	}
	var waiting []*laneCall
	for _, c := range m.calls {
		if len(c.replies) == 0 && !slices.Contains(m.batch, c) {
			waiting = append(waiting, c)
		}
	}
	batch := m.batch
	m.batch = nil
	m.lane.Settle(m.now, replies)
	for i, c := range batch {
		if len(c.replies) == 0 || first[i] && c.replies[0] != replies[i] {
			m.Errorf("%v got the replies %v, want %v", c, c.replies, replies[i])
		}
	}
	for _, c := range waiting {
		if failed := len(c.replies) > 0; failed != (answered == 0) {
			m.Errorf("the server answered %d requests, and %v behind them got %v", answered, c, c.replies)
		}
	}
}

func (m *laneModel) execute(c *laneCall) protocol.Status {
	switch {
	case c.Op == protocol.OpAcquire:
		m.keys[c.Owner] = true
	case !m.keys[c.Owner]:
		return protocol.Gone
	case c.Op == protocol.OpRelease:
		delete(m.keys, c.Owner)
	}
	return protocol.Done
}

// recover lets the server answer everything from now on. Then the lane must delete, by itself,
// every key that was released.
func (m *laneModel) recover() {
	m.settle(0, 0, false)
	for at, owes := m.lane.Retry(); owes || m.lane.Ready(m.now); at, owes = m.lane.Retry() {
		if !m.lane.Ready(m.now) {
			m.now = at
		}
		m.take()
		m.settle(len(m.batch), len(m.batch), false)
	}
	for _, c := range m.calls {
		if len(c.replies) == 0 {
			m.Fatalf("%v got no reply", c)
		}
		r := c.replies[0]
		if errors.Is(r.Err, protocol.ErrUnsent) && c.executed && c.Op != protocol.OpRelease {
			m.Errorf("%v was executed, but the reply is %v", c, r.Err)
		}
		if r.Err == nil && c.sent == 0 && (c.Op != protocol.OpRelease || r.Status != protocol.Gone || m.find(protocol.OpAcquire, c.Owner).executed) {
			m.Errorf("%v was never sent, but the reply is %v", c, r.Status)
		}
		if c.Op == protocol.OpRelease && c.until > m.now && m.keys[c.Owner] {
			m.Errorf("%v left its key on the server", c)
		}
	}
}

// TestLaneRetries: a release that failed is sent again after pauses that grow, until its key must
// have expired.
func TestLaneRetries(t *testing.T) {
	t.Parallel()
	var l Lane
	var now time.Duration
	var pauses []time.Duration
	l.Push(0, &protocol.Request{Op: protocol.OpRelease, Key: "k", Owner: "a", TTL: 30 * time.Second}, 50*ms, nil)
	for l.Take(now) != nil {
		l.Settle(now, nil)
		at, _ := l.Retry()
		if l.Ready(at - 1) {
			t.Errorf("sent again before %v", at)
		}
		pauses = append(pauses, at-now)
		now = at
	}
	want := []time.Duration{10 * ms, 30 * ms, 70 * ms, 150 * ms, 310 * ms, 630 * ms, 1270 * ms, 2550 * ms, 5110 * ms, 10 * time.Second, 10 * time.Second}
	if !slices.Equal(pauses, want) {
		t.Errorf("pauses %v, want %v", pauses, want)
	}
}

// TestLaneSparesASilentServer: of many unconfirmed releases, a server gets one at a time while it is silent, and all of
// them as soon as it answers.
func TestLaneSparesASilentServer(t *testing.T) {
	t.Parallel()
	const releases = 100
	var l Lane
	for i := range releases {
		l.Push(0, &protocol.Request{Op: protocol.OpRelease, Key: "k", Owner: fmt.Sprint(i), TTL: time.Hour}, 50*ms, nil)
	}
	var now time.Duration
	for ; now < 10*time.Minute; now, _ = l.Retry() {
		if batch := l.Take(now); now > time.Minute && len(batch) != 1 {
			t.Fatalf("after a silence of %v, a batch has %d releases", now, len(batch))
		}
		l.Settle(now, nil)
	}
	confirmed := map[string]bool{}
	for batch := l.Take(now); batch != nil; batch = l.Take(now) {
		for _, release := range batch {
			confirmed[release.Owner] = true
		}
		l.Settle(now, slices.Repeat([]protocol.Reply{{Status: protocol.Done}}, len(batch)))
	}
	if len(confirmed) != releases {
		t.Errorf("the server answers again, but gets only %d releases without a pause", len(confirmed))
	}
}

// TestLaneMemory: a server that is down for days does not fill the memory.
func TestLaneMemory(t *testing.T) {
	t.Parallel()
	for _, hangs := range []bool{true, false} { // or refuses every batch
		var l Lane
		push := func(op protocol.Op, owner int) {
			l.Push(time.Duration(owner)*ms, &protocol.Request{Op: op, Key: "k", Owner: fmt.Sprint(owner), TTL: time.Second}, 50*ms, nil)
		}
		most := 0
		for i := range 10_000 { // a thousand each second
			now := time.Duration(i) * ms
			push(protocol.OpAcquire, i)
			if i%3 > 0 { // the other callers have crashed
				push(protocol.OpRelease, i)
			}
			if batch := l.Take(now); !hangs {
				l.Settle(now, slices.Repeat([]protocol.Reply{{Err: protocol.ErrUnsent}}, len(batch)))
			}
			most = max(most, l.kept())
		}
		if most > 6000 {
			t.Errorf("hangs %v: the lane remembers %d things, and only 3,000 matter", hangs, most)
		}
	}
}

// TestLaneBatches: a batch has at most 128 requests, and room for new ones beside releases that
// are sent again.
func TestLaneBatches(t *testing.T) {
	t.Parallel()
	var l Lane
	push := func(op protocol.Op) {
		for i := range 200 {
			l.Push(0, &protocol.Request{Op: op, Key: "k", Owner: fmt.Sprint(op, i), TTL: time.Second}, time.Second, nil)
		}
	}
	push(protocol.OpRelease)
	first := l.Take(0)
	l.Settle(0, nil)
	push(protocol.OpAcquire)
	second := l.Take(0)
	releases := 0
	for _, r := range second {
		if r.Op == protocol.OpRelease {
			releases++
		}
	}
	if len(first) != 128 || len(second) != 128 || releases != 64 {
		t.Errorf("batches of %d and %d requests, the second with %d releases; want 128, 128 and 64", len(first), len(second), releases)
	}
}

// TestPleaIsSentOnce: a release that gets no answer is sent again, perhaps long after its caller has left.
func TestPleaIsSentOnce(t *testing.T) {
	t.Parallel()
	var lane Lane
	lane.Push(0, &protocol.Request{Op: protocol.OpRelease, Key: "k", Owner: "a", TTL: time.Minute, Plea: "a plea"}, time.Second, nil)
	first := lane.Take(0)[0].Plea
	lane.Settle(0, nil)
	again := lane.Take(time.Second)[0].Plea
	if first != "a plea" || again != "" {
		t.Errorf("the release has the plea %q, and then %q", first, again)
	}
}
