package invariants

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/network"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"strings"
	"testing"
	"time"
)

// A testHistory is a history made by hand, to test the checks to the nanosecond.
type testHistory struct{ *history.History }

// impatient returns scenario.Plain with short timeouts and backoffs, and without a wait after restarts.
func impatient(clients, nodes int) scenario.Scenario {
	sc := scenario.Plain(clients, nodes)
	sc.Lock.NodeTimeout, sc.Lock.GiveUp, sc.Lock.Retry = 50*ms, 500*ms, scenario.Retry{Min: 5 * ms, Max: 50 * ms, Outage: 5 * sec}
	for i := range sc.Nodes {
		sc.Nodes[i].TellsStart = false
	}
	return sc
}

// newHistory returns the history of clients c1, c2, … and some nodes. Keys end when the wall
// clock of their node shows their expiry (non-strict).
func newHistory(clients, nodes int) testHistory {
	sc := impatient(clients, nodes)
	for i := range sc.Nodes {
		sc.Nodes[i].Expiry = node.NonStrict
	}
	d := network.Path{Delay: network.Delay{Law: network.Uniform, Max: 100 * ms}}
	sc.Network.Request, sc.Network.Reply = d, d
	h := &history.History{}
	h.Reset(&sc)
	return testHistory{h}
}

func (t testHistory) at(at int64, e history.Event) {
	e.At = at
	t.Add(&e)
}

// grants makes nodes grant "k" to an owner for ttl milliseconds. Its client then trusts the
// lock until its clock shows until.
func (t testHistory) grants(at int64, client int, owner string, ttl, until int64, nodes ...int) {
	for _, n := range nodes {
		t.at(at, history.Event{Kind: history.Executed, Op: redlock.OpAcquire, Status: redlock.Done, Client: int16(client), Node: int16(n), Key: t.Number("k"), Owner: t.Number(owner), Value: at/1e6 + ttl})
	}
	t.at(at, history.Event{Kind: history.Granted, Client: int16(client), Node: -1, Key: t.Number("k"), Owner: t.Number(owner), Value: until, Nth: uint32(ttl)})
}

func (t testHistory) event(at int64, k history.EventKind, client int, owner string, value int64) {
	t.at(at, history.Event{Kind: k, Client: int16(client), Node: -1, Key: t.Number("k"), Owner: t.Number(owner), Value: value})
}

// marginsOf returns the margins of the violations of a promise.
func marginsOf(v Verdict, inv scenario.Invariant) (margins []time.Duration) {
	for _, x := range v.Violations {
		if x.Invariant == inv {
			margins = append(margins, x.Margin)
		}
	}
	return margins
}

const milli = int64(time.Millisecond)

// TestTrustedTooLong: a lock may be trusted until the keys end, and not a nanosecond longer.
func TestTrustedTooLong(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		until  int64 // when trust ends, on the client's clock; the keys end at 100 ms
		nodes  int
		by     []int
		broken bool
		margin int64
	}{
		{"one ns too long", 100*milli + 1, 5, []int{0, 1, 2}, true, -1},
		{"tie", 100 * milli, 5, []int{0, 1, 2}, false, 0},
		{"one ns to spare", 100*milli - 1, 5, []int{0, 1, 2}, false, 1},
		{"slack does not help keys that end together", 100*milli + 1, 5, []int{0, 1, 2, 3, 4}, true, -1},
		{"below N-q+1 from the start", 100 * milli, 5, []int{0, 1}, true, -100 * milli},
		{"2 of 4 nodes are enough", 100 * milli, 4, []int{0, 1}, false, 0},
		{"1 of 4 nodes is not enough", 100 * milli, 4, []int{0}, true, -100 * milli},
		{"1 of 1 node is enough", 100 * milli, 1, []int{0}, false, 0},
	} {
		h := newHistory(1, c.nodes)
		h.grants(0, 0, "x", 100, c.until, c.by...)
		v := Check(h.History)
		m, _ := v.Margin()
		if got := len(marginsOf(v, scenario.TrustedTooLong)) > 0; got != c.broken || int64(m) != c.margin {
			t.Errorf("%s: broken %v by %d ns, want %v by %d", c.name, got, m, c.broken, c.margin)
		}
	}
}

// TestExclusionEndsWithTheThirdLoss: if five nodes have the key, two of them may lose it.
func TestExclusionEndsWithTheThirdLoss(t *testing.T) {
	t.Parallel()
	h := newHistory(1, 5)
	h.grants(0, 0, "x", 100, 90*milli, 0, 1, 2, 3, 4)
	for i, at := range []int64{10, 20, 30} {
		h.at(at*milli, history.Event{Kind: history.Holds, Client: -1, Node: int16(i), Key: h.Number("k")})
	}
	v := Check(h.History)
	if l := v.Leases[0]; l.ExclusionEnds != 30*milli || l.Margin() != -60*time.Millisecond {
		t.Errorf("exclusion ends at %v", time.Duration(l.ExclusionEnds))
	}
}

// TestTwoHolders: a second client may get the lock when the first no longer trusts it, and not
// a nanosecond before.
func TestTwoHolders(t *testing.T) {
	t.Parallel()
	const trust = 100 * milli
	for _, c := range []struct {
		name   string
		second int64
		change func(h testHistory)
		margin []time.Duration
	}{
		{"one ns early", trust - 1, nil, []time.Duration{-1}},
		{"tie", trust, nil, nil},
		{"one ns late", trust + 1, nil, nil},
		{"after the release was called", 50 * milli, func(h testHistory) { h.event(50*milli, history.Releasing, 0, "x", 0) }, nil},
		{"one ns before that", 50*milli - 1, func(h testHistory) { h.event(50*milli, history.Releasing, 0, "x", 0) }, []time.Duration{-1}},
		{"after the holder was told of the loss", 50 * milli, func(h testHistory) { h.event(50*milli, history.Unextended, 0, "x", 1) }, nil},
		{"an extension that failed otherwise ends nothing", 60 * milli, func(h testHistory) { h.event(50*milli, history.Unextended, 0, "x", 0) }, []time.Duration{-40 * time.Millisecond}},
		{"an extension moves the end", trust + 5*milli, func(h testHistory) { h.event(50*milli, history.Extended, 0, "x", 110*milli) }, []time.Duration{-5 * time.Millisecond}},
		{"an extension after the end is a lease of its own", trust + 5*milli, func(h testHistory) { h.event(102*milli, history.Extended, 0, "x", 110*milli) }, []time.Duration{-5 * time.Millisecond}},
	} {
		h := newHistory(2, 5)
		h.grants(0, 0, "x", 1000, trust, 0, 1, 2)
		if c.change != nil {
			c.change(h)
		}
		h.grants(c.second, 1, "y", 1000, c.second+trust, 2, 3, 4)
		v := Check(h.History)
		got := marginsOf(v, scenario.TwoHolders)
		if len(got) != len(c.margin) || len(got) > 0 && got[0] != c.margin[0] {
			t.Errorf("%s: two-holders broken by %v, want %v", c.name, got, c.margin)
		}
	}
}

// The client's clock decides how long it trusts its lock, and the clocks of the nodes how long
// they keep the keys.
func TestEachOnItsOwnClock(t *testing.T) {
	t.Parallel()
	h := newHistory(1, 3)
	sc := &h.Scenario
	sc.Clients[0].Clock.Rate = clock.Ratio(198, 199)
	for i := range sc.Nodes {
		sc.Nodes[i].Clock.Rate = clock.Ratio(200, 199)
	}
	h.grants(0, 0, "x", 10_000, 9_900*milli, 0, 1)
	l := Check(h.History).Leases[0]
	if l.TrustEnds != 9_950*milli || l.ExclusionEnds != 9_950*milli {
		t.Errorf("G3: trust ends at %v, exclusion at %v, want 9.95s both", time.Duration(l.TrustEnds), time.Duration(l.ExclusionEnds))
	}
}

// A node that is down or paused keeps others out, whatever its clock shows.
func TestAwayNodesBlock(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]int64{"pause": 200 * milli, "crash": 200 * milli, "suspend": 200 * milli, "rate": 100 * milli} {
		h := newHistory(1, 3)
		h.Scenario.Faults = []scenario.Fault{{Kind: kind, On: "B", At: clock.Duration(50 * milli), For: clock.Duration(150 * milli)}}
		h.grants(0, 0, "x", 100, 100*milli, 0, 1)
		h.Scenario.Nodes[0].Expiry = node.Strict // A's key ends at 101 ms
		if got := Check(h.History).KeyLifetimes[1].To; got != want {
			t.Errorf("%s: B blocks until %v, want %v", kind, time.Duration(got), time.Duration(want))
		}
		if got := Check(h.History).KeyLifetimes[0].To; got != 101*milli {
			t.Errorf("strict expiry: A blocks until %v, want 101ms", time.Duration(got))
		}
	}
}

func (t testHistory) executed(at int64, op redlock.Op, s redlock.Status, client, node int, owner string, when int64) {
	t.at(at, history.Event{Kind: history.Executed, Op: op, Status: s, Client: int16(client), Node: int16(node), Key: t.Number("k"), Owner: t.Number(owner), Value: when})
}

func (t testHistory) asked(at int64, op redlock.Op, client int, owner string) {
	t.at(at, history.Event{Kind: history.Asked, Op: op, Client: int16(client), Node: -1, Key: t.Number("k"), Owner: t.Number(owner)})
}

// TestWrongOwner: an extend or a release must not change another lock's key. It may if that has
// expired.
func TestWrongOwner(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		at     int64
		op     redlock.Op
		status redlock.Status
		owner  string
		broken int
	}{
		{"another's key deleted", 100*milli - 1, redlock.OpRelease, redlock.Done, "y", 1},
		{"another's key extended", 100*milli - 1, redlock.OpExtend, redlock.Done, "y", 1},
		{"another's key, expired in this nanosecond", 100 * milli, redlock.OpRelease, redlock.Done, "y", 0},
		{"refused", 50 * milli, redlock.OpRelease, redlock.Others, "y", 0},
		{"its own", 50 * milli, redlock.OpRelease, redlock.Done, "x", 0},
	} {
		h := newHistory(2, 3)
		h.grants(0, 0, "x", 100, 90*milli, 0, 1, 2)
		h.executed(c.at, c.op, c.status, 1, 0, c.owner, 500)
		if got := len(marginsOf(Check(h.History), scenario.WrongOwner)); got != c.broken {
			t.Errorf("%s: wrong-owner broken %d times, want %d", c.name, got, c.broken)
		}
	}
}

// TestWrongResult: each false result breaks the promise, and the true one next to it does not.
func TestWrongResult(t *testing.T) {
	t.Parallel()
	granted := func(h testHistory, at int64, until int64, nodes ...int) {
		h.asked(0, redlock.OpAcquire, 0, "x")
		h.grants(at, 0, "x", 100, until, nodes...)
		h.All[len(h.All)-1].Local = at
	}
	for name, c := range map[string]struct {
		events func(h testHistory)
		broken int
	}{
		"granted at its deadline": {func(h testHistory) { granted(h, 90*milli, 90*milli, 0, 1) }, 1},
		"granted 1 ns before":     {func(h testHistory) { granted(h, 90*milli-1, 90*milli, 0, 1) }, 0},
		"granted by 1 of 3":       {func(h testHistory) { granted(h, 0, 90*milli, 0) }, 1},
		"extended at its end": {func(h testHistory) {
			granted(h, 0, 90*milli, 0, 1)
			h.event(90*milli, history.Extended, 0, "x", 190*milli)
		}, 1},
		"extended 1 ns before its end": {func(h testHistory) {
			granted(h, 0, 90*milli, 0, 1)
			h.event(90*milli-1, history.Extended, 0, "x", 190*milli)
		}, 0},
		"extended after it was told of the loss": {func(h testHistory) {
			granted(h, 0, 90*milli, 0, 1)
			h.event(50*milli, history.Unextended, 0, "x", 1)
			h.event(60*milli, history.Extended, 0, "x", 190*milli)
		}, 1},
		"held, by 1 of 3": {func(h testHistory) {
			h.asked(0, redlock.OpAcquire, 0, "x")
			h.executed(1, redlock.OpAcquire, redlock.Others, 0, 0, "x", 0)
			h.event(2, history.Refused, 0, "", int64(history.RefusedHeld))
		}, 1},
		"held, by 1 with a grant of its own": {func(h testHistory) {
			h.asked(0, redlock.OpAcquire, 0, "x")
			h.executed(1, redlock.OpAcquire, redlock.Others, 0, 0, "x", 0)
			h.executed(1, redlock.OpAcquire, redlock.Done, 0, 1, "x", 100)
			h.event(2, history.Refused, 0, "", int64(history.RefusedHeld))
		}, 0},
		"an outage, by 1 of 3": {func(h testHistory) {
			h.asked(0, redlock.OpAcquire, 0, "x")
			h.executed(1, redlock.OpAcquire, redlock.Others, 0, 0, "x", 0)
			h.event(2, history.Refused, 0, "", int64(history.RefusedOutage))
		}, 0},
		"released, freed by 1 of 3": {func(h testHistory) {
			granted(h, 0, 90*milli, 0, 1)
			h.executed(5, redlock.OpRelease, redlock.Done, 0, 0, "x", 0)
			h.event(6, history.Released, 0, "x", 0)
		}, 1},
		"released, freed by 2 of 3": {func(h testHistory) {
			granted(h, 0, 90*milli, 0, 1)
			h.executed(5, redlock.OpRelease, redlock.Done, 0, 0, "x", 0)
			h.executed(5, redlock.OpRelease, redlock.Done, 0, 1, "x", 0)
			h.event(6, history.Released, 0, "x", 0)
		}, 0},
	} {
		h := newHistory(2, 3)
		c.events(h)
		if got := len(marginsOf(Check(h.History), scenario.WrongResult)); got != c.broken {
			t.Errorf("%s: wrong-result broken %d times, want %d: %v", name, got, c.broken, Check(h.History).Err())
		}
	}
}

// TestLeftoverKey: a key may be left for 300 ms, three times the longest delay. The node
// timeout is shorter than one delay.
func TestLeftoverKey(t *testing.T) {
	t.Parallel()
	const returned = 10 * milli
	const bound = returned + 300*milli
	for name, c := range map[string]struct {
		ttl    int64 // of the key that B keeps, set at 0
		change func(h testHistory)
		margin []time.Duration
	}{
		"one ms longer":                     {(bound + milli) / milli, nil, []time.Duration{-time.Millisecond}},
		"tie":                               {bound / milli, nil, nil},
		"the client crashed":                {1000, func(h testHistory) { h.Scenario.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: ms, For: ms}} }, nil},
		"the node was down":                 {1000, func(h testHistory) { h.Scenario.Faults = []scenario.Fault{{Kind: "crash", On: "B", At: ms, For: ms}} }, nil},
		"another node was down":             {1000, func(h testHistory) { h.Scenario.Faults = []scenario.Fault{{Kind: "crash", On: "C", At: ms, For: ms}} }, []time.Duration{-690 * time.Millisecond}},
		"a message to B was lost":           {1000, func(h testHistory) { h.at(5*milli, history.Event{Kind: history.Sent, Client: 0, Node: 1, Value: -1}) }, nil},
		"another client's message was lost": {1000, func(h testHistory) { h.at(5*milli, history.Event{Kind: history.Sent, Client: 1, Node: 1, Value: -1}) }, []time.Duration{-690 * time.Millisecond}},
		"lost after the bound":              {1000, func(h testHistory) { h.at(bound+1, history.Event{Kind: history.Sent, Client: 0, Node: 1, Value: -1}) }, []time.Duration{-690 * time.Millisecond}},
		"the delay has no bound":            {1000, func(h testHistory) { h.Scenario.Network.Reply.Delay = network.Delay{Law: network.Pareto, Min: ms} }, nil},
		"the release came in time":          {1000, func(h testHistory) { h.executed(bound, redlock.OpRelease, redlock.Done, 0, 1, "x", 0) }, nil},
		"the run ends at the bound":         {1000, func(h testHistory) { h.Scenario.Until, h.Scenario.Grace = clock.Duration(bound-1), 1 }, []time.Duration{-690 * time.Millisecond}},
		"the run ends 1 ns before":          {1000, func(h testHistory) { h.Scenario.Until, h.Scenario.Grace = clock.Duration(bound-2), 1 }, nil},
		"no delays, 1 ms too long":          {61, func(h testHistory) { h.Scenario.Network = network.Config{} }, []time.Duration{-time.Millisecond}},
		"no delays, tie":                    {60, func(h testHistory) { h.Scenario.Network = network.Config{} }, nil}, // after the node timeout of 50 ms
		"the release came 1 ns late":        {1000, func(h testHistory) { h.executed(bound+1, redlock.OpRelease, redlock.Done, 0, 1, "x", 0) }, []time.Duration{-1}},
	} {
		h := newHistory(2, 3)
		h.asked(0, redlock.OpAcquire, 0, "x")
		h.executed(0, redlock.OpAcquire, redlock.Done, 0, 1, "x", c.ttl)
		h.event(returned, history.Refused, 0, "", int64(history.RefusedOutage))
		if c.change != nil {
			c.change(h)
		}
		got := marginsOf(Check(h.History), scenario.LeftoverKey)
		if len(got) != len(c.margin) || len(got) > 0 && got[0] != c.margin[0] {
			t.Errorf("%s: leftover-key broken by %v, want %v", name, got, c.margin)
		}
	}
	// A release that has returned counts like a failed attempt.
	h := newHistory(2, 3)
	h.asked(0, redlock.OpAcquire, 0, "x")
	h.grants(0, 0, "x", 1000, 900*milli, 0, 1)
	h.executed(5*milli, redlock.OpRelease, redlock.Done, 0, 0, "x", 0)
	h.event(returned, history.Released, 0, "x", 0)
	if got := marginsOf(Check(h.History), scenario.LeftoverKey); len(got) != 1 || got[0] != -690*time.Millisecond {
		t.Errorf("after a release: leftover-key broken by %v, want -690ms", got)
	}
	// So does an attempt that another attempt or the end of its process ends.
	for _, k := range []history.EventKind{history.Asked, history.Ended} {
		h := newHistory(2, 3)
		h.asked(0, redlock.OpAcquire, 0, "x")
		h.executed(0, redlock.OpAcquire, redlock.Done, 0, 1, "x", 1000)
		h.at(returned, history.Event{Kind: k, Op: redlock.OpAcquire, Client: 0, Node: -1, Key: h.Number("k"), Owner: h.Number("y")})
		if got := marginsOf(Check(h.History), scenario.LeftoverKey); len(got) != 1 || got[0] != -690*time.Millisecond {
			t.Errorf("after %v: leftover-key broken by %v, want -690ms", k, got)
		}
	}
}

// TestFenceNumbers: a lock has a higher fencing token than each lock that was granted before its
// attempt began, and no two locks have the same.
func TestFenceNumbers(t *testing.T) {
	t.Parallel()
	type lock struct{ asked, granted, number int64 }
	for name, c := range map[string]struct {
		locks  []lock
		broken int
	}{
		"equal":                         {[]lock{{0, 1, 7}, {2, 3, 7}}, 1},
		"lower":                         {[]lock{{0, 1, 7}, {2, 3, 6}}, 1},
		"higher":                        {[]lock{{0, 1, 7}, {2, 3, 8}}, 0},
		"lower, but they overlap":       {[]lock{{0, 2, 7}, {1, 3, 6}}, 0},
		"equal, and they overlap":       {[]lock{{0, 2, 7}, {1, 3, 7}}, 1},
		"lower, asked at that instant":  {[]lock{{0, 2, 7}, {2, 3, 6}}, 1},
		"above the last, below another": {[]lock{{0, 2, 9}, {1, 3, 6}, {4, 5, 8}}, 1},
	} {
		h := newHistory(1, 3)
		for i, l := range c.locks {
			owner := string(rune('x' + i))
			h.asked(l.asked, redlock.OpAcquire, 0, owner)
			h.event(l.granted, history.Granted, 0, owner, l.granted+1)
			h.event(l.granted, history.Fenced, 0, owner, l.number)
		}
		if got := len(marginsOf(Check(h.History), scenario.StaleWrite)); got != c.broken {
			t.Errorf("%s: stale-write broken %d times, want %d", name, got, c.broken)
		}
	}
}

// TestStaleWrite: a resource must not accept a write under an earlier lock after one under a
// later lock.
func TestStaleWrite(t *testing.T) {
	t.Parallel()
	const q = 3 // the resource's number, after three nodes
	write := func(h testHistory, at int64, client int, nth uint32, s redlock.Status) {
		h.at(at, history.Event{Kind: history.Wrote, Client: int16(client), Node: q, Nth: nth})
		h.at(at+milli, history.Event{Kind: history.Stored, Status: s, Client: int16(client), Node: q, Nth: nth})
	}
	for name, c := range map[string]struct {
		events func(h testHistory)
		broken int
	}{
		"the old lease writes after the new one": {func(h testHistory) { write(h, 210*milli, 1, 1, redlock.Done); write(h, 220*milli, 0, 1, redlock.Done) }, 1},
		"and is refused": {func(h testHistory) {
			write(h, 210*milli, 1, 1, redlock.Done)
			write(h, 220*milli, 0, 1, redlock.Others)
		}, 0},
		"the old one writes before": {func(h testHistory) { write(h, 210*milli, 0, 1, redlock.Done); write(h, 220*milli, 1, 1, redlock.Done) }, 0},
		"sent before, it arrives after": {func(h testHistory) {
			h.at(201*milli, history.Event{Kind: history.Wrote, Client: 0, Node: q, Nth: 1})
			write(h, 210*milli, 1, 1, redlock.Done)
			h.at(220*milli, history.Event{Kind: history.Stored, Status: redlock.Done, Client: 0, Node: q, Nth: 1})
		}, 1},
	} {
		h := newHistory(2, 3)
		h.Scenario.Resources = []scenario.ResourceConfig{{Name: "S"}}
		h.grants(0, 0, "x", 100, 90*milli, 0, 1)
		h.grants(200*milli, 1, "y", 100, 290*milli, 0, 1)
		c.events(h)
		if got := len(marginsOf(Check(h.History), scenario.StaleWrite)); got != c.broken {
			t.Errorf("%s: stale-write broken %d times, want %d", name, got, c.broken)
		}
	}
}

// TestStarvation: a client waits from 10 ms on, and must get the lock within 100 ms.
func TestStarvation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events func(h testHistory)
		margin []time.Duration
	}{
		"granted 1 ns late": {func(h testHistory) { h.grants(110*milli+1, 0, "x", 100, 200*milli, 0, 1) }, []time.Duration{-1}},
		"tie":               {func(h testHistory) { h.grants(110*milli, 0, "x", 100, 200*milli, 0, 1) }, nil},
		"another was granted meanwhile": {func(h testHistory) {
			h.grants(60*milli, 1, "y", 100, 61*milli, 0, 1)
			h.grants(161*milli, 0, "x", 100, 200*milli, 0, 1)
		}, nil},
		"another holds it": {func(h testHistory) {
			h.grants(60*milli, 1, "y", 1000, 500*milli, 0, 1)
			h.event(600*milli, history.Refused, 0, "", 0)
		}, nil},
		"it gave up": {func(h testHistory) { h.event(110*milli, history.Refused, 0, "", 0) }, nil},
		"it gave up, in a run with a named key": {func(h testHistory) {
			job := h.Number("job")
			h.at(20*milli, history.Event{Kind: history.Named, Client: -1, Node: -1, Key: job})
			h.at(20*milli, history.Event{Kind: history.Executed, Op: redlock.OpAcquire, Status: redlock.Done, Client: 1, Key: job, Owner: job, Value: 30})
			h.event(110*milli, history.Refused, 0, "", 0)
			h.grants(500*milli, 1, "y", 100, 550*milli, 0, 1)
		}, nil},
		"it is over": {func(h testHistory) { h.event(110*milli, history.Ended, 0, "", 0) }, nil},
		"it crashed": {func(h testHistory) {
			h.Scenario.Faults = []scenario.Fault{{Kind: "crash", On: "c1"}}
			h.event(110*milli, history.Faulted, 0, "", 0)
		}, nil},
		"the run was over": {func(h testHistory) { h.event(110*milli, history.Over, -1, "", 0) }, nil},
		"before Live.From": {func(h testHistory) {
			h.Scenario.Live.From = clock.Duration(50 * milli)
			h.event(150*milli, history.Refused, 0, "", 0)
		}, nil},
	} {
		h := newHistory(2, 3)
		h.Scenario.Live = &scenario.Live{Within: clock.Duration(100 * milli)}
		h.event(10*milli, history.Wanted, 0, "", 0)
		c.events(h)
		got := marginsOf(Check(h.History), scenario.Starvation)
		if len(got) != len(c.margin) || len(got) > 0 && got[0] != c.margin[0] {
			t.Errorf("%s: starvation broken by %v, want %v", name, got, c.margin)
		}
	}
}

// TestLiveBound: how long a client may have to wait when the faults are over, and when there is
// no limit.
func TestLiveBound(t *testing.T) {
	t.Parallel()
	const keys, rounds = 10*sec + 2*ms, 500*ms + 50*ms + liveTries*(50*ms+2*50*ms+2*ms) // what had begun before, and then liveTries attempts
	for name, c := range map[string]struct {
		change func(sc *scenario.Scenario)
		bound  clock.Duration // 0: none
		why    string
	}{
		"no fault at all":        {func(*scenario.Scenario) {}, keys + rounds, ""},
		"longer TTLs":            {func(sc *scenario.Scenario) { sc.Clients[0].Steps[0].TTL = 20 * sec }, keys + 10*sec + rounds, ""},
		"one slow node of three": {func(sc *scenario.Scenario) { sc.Nodes[0].Clock.Rate = clock.Ratio(1, 2) }, keys + rounds, ""},
		"two": {func(sc *scenario.Scenario) {
			sc.Nodes[0].Clock.Rate, sc.Nodes[1].Clock.Rate = clock.Ratio(1, 2), clock.Ratio(1, 2)
		}, 2*keys + rounds, ""},
		"a slow client":          {func(sc *scenario.Scenario) { sc.Clients[1].Clock.Rate = clock.Ratio(1, 2) }, keys + 2*rounds, ""},
		"one node down for good": {func(sc *scenario.Scenario) { sc.Faults = []scenario.Fault{{Kind: "crash", On: "A", At: sec}} }, keys + rounds, ""},
		"two down for good": {func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "crash", On: "A", At: sec}, {Kind: "crash", On: "B", At: sec}}
		}, 0, "1 of 3 servers work after the faults, but a quorum is 2"},
		"one paused from then on": {func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "pause", On: "A", At: 20 * sec, For: sec}, {Kind: "crash", On: "B", At: sec}}
		}, 0, "1 of 3 servers"},
		"one paused until then": {func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "pause", On: "A", At: 4 * sec, For: sec}, {Kind: "crash", On: "B", At: sec}}
		}, keys + rounds, ""},
		"two set back before": {func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "step", On: "A", At: sec, By: -3 * sec}, {Kind: "step", On: "B", At: 2 * sec, By: -4 * sec}, {Kind: "crash", On: "C", At: sec}}
		}, keys + 4*sec - 1 + rounds, ""}, // keys of the last nanosecond before the step
		"a frozen node": {func(sc *scenario.Scenario) {
			sc.Faults = []scenario.Fault{{Kind: "freeze", On: "A", At: sec, For: 3600 * sec}, {Kind: "crash", On: "B", At: sec}}
		}, 3600*sec - 4*sec + keys + rounds, ""},
		"a client that is cut off from two nodes": {func(sc *scenario.Scenario) {
			sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A", "B"}}}
		}, 0, "1 of 3 servers"},
		"a dead client that is cut off": {func(sc *scenario.Scenario) {
			sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"A", "B"}}}
			sc.Faults = []scenario.Fault{{Kind: "crash", On: "c1", At: sec}}
		}, keys + rounds, ""},
		"one node too far away": {func(sc *scenario.Scenario) {
			sc.Network.Paths = map[string]network.Path{"c1>A": {Delay: network.Delay{Min: 26 * ms}}, "B>c2": {Delay: network.Delay{Min: 60 * ms}}}
		}, keys + rounds, ""},
		"two nodes too far away": {func(sc *scenario.Scenario) {
			sc.Network.Paths = map[string]network.Path{"c1>A": {Delay: network.Delay{Min: 51 * ms}}, "B>c2": {Delay: network.Delay{Min: 60 * ms}}}
		}, 0, "1 of 3 servers"},
		"too far away for min_validity": {func(sc *scenario.Scenario) { sc.Lock.MinValidity = 9898*ms - ms/5 }, 0, "0 of 3 servers"},
		"no jitter":                     {func(sc *scenario.Scenario) { sc.Lock.Retry.Min = 50 * ms }, 0, "2 clients pause for 50ms each time"},
		"pauses below a millisecond":    {func(sc *scenario.Scenario) { sc.Lock.Retry.Min, sc.Lock.Retry.Max = ms/10, ms/2 }, 0, "2 clients pause for 1ms each time"},
		"no jitter, one client": {func(sc *scenario.Scenario) {
			sc.Lock.Retry.Min = 50 * ms
			sc.Faults = []scenario.Fault{{Kind: "crash", On: "c2", At: sec}}
		}, keys + rounds, ""},
		"a clock that was set back": {func(sc *scenario.Scenario) {
			sc.Clients[1].ProgramClock = scenario.Wall
			sc.Faults = []scenario.Fault{{Kind: "step", On: "c2", At: sec, By: -7 * sec}}
		}, keys + rounds + 3*sec - 1, ""},
	} {
		sc := impatient(2, 3)
		sc.Live = &scenario.Live{From: 5 * sec}
		c.change(&sc)
		if name == "two set back before" {
			sc.Live.From = 2 * sec
		}
		bound, why := LiveBound(&sc, nil)
		if clock.Duration(bound) != c.bound || !strings.HasPrefix(why, c.why) || (why == "") != (c.bound > 0) {
			t.Errorf("%s: %v %q, want %v %q", name, clock.Duration(bound), why, c.bound, c.why)
		}
	}
}
