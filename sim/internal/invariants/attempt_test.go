package invariants

import (
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
	"testing"
	"time"
)

// TestTokenInOtherHands: if a client hands its token to another, that is still one lock, and
// each of them can release it.
func TestTokenInOtherHands(t *testing.T) {
	t.Parallel()
	h := newHistory(2, 3)
	h.asked(0, redlock.OpAcquire, 0, "x")
	h.grants(0, 0, "x", 100, 90*milli, 0, 1)
	h.event(50*milli, history.Extended, 1, "x", 80*milli)
	if got := marginsOf(Check(h.History), scenario.TwoHolders); len(got) > 0 {
		t.Errorf("two-holders broken by %v within one acquisition", got)
	}
	h = newHistory(2, 3)
	h.asked(0, redlock.OpAcquire, 0, "x")
	h.grants(0, 0, "x", 100, 90*milli, 0, 1)
	h.event(60*milli, history.Releasing, 1, "x", 0)
	h.executed(60*milli, redlock.OpRelease, redlock.Done, 1, 0, "x", 0)
	v := Check(h.History)
	if l := v.Leases[0]; l.TrustEnds != 60*milli || !v.OK() {
		t.Errorf("trust ends at %d, want 60 ms; %v", l.TrustEnds, v.Err())
	}
}

// TestOwnerValueOfTwoAttempts: if two attempts have the same owner value, a release belongs to
// the attempt for which it was sent.
func TestOwnerValueOfTwoAttempts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		client int
		nth    uint32 // the number of the release's message; message 3 of client 0 set the key
		asked  bool   // client 1 made an attempt with the same value
		broken int
	}{
		{"sent after the acquire", 0, 4, false, 0},
		{"in one batch with it", 0, 3, false, 0},
		{"sent before it, for an earlier attempt", 0, 2, false, 1},
		{"handed over", 1, 1, false, 0},
		{"client 1 releases its own attempt", 1, 1, true, 1},
	} {
		h := newHistory(2, 3)
		h.asked(0, redlock.OpAcquire, 0, "x")
		if c.nth == 2 {
			h.asked(0, redlock.OpAcquire, 0, "x")
		}
		if c.asked {
			h.asked(0, redlock.OpAcquire, 1, "x")
		}
		h.at(0, history.Event{Kind: history.Executed, Op: redlock.OpAcquire, Status: redlock.Done, Client: 0, Node: 0, Nth: 3, Key: h.Number("k"), Owner: h.Number("x"), Value: 100})
		h.at(50*milli, history.Event{Kind: history.Executed, Op: redlock.OpRelease, Status: redlock.Done, Client: int16(c.client), Node: 0, Nth: c.nth, Key: h.Number("k"), Owner: h.Number("x")})
		if got := len(marginsOf(Check(h.History), scenario.WrongOwner)); got != c.broken {
			t.Errorf("%s: wrong-owner broken %d times, want %d", c.name, got, c.broken)
		}
	}
}

// TestHeldByNobody: a client must not be told that another holds the lock if the nodes only
// have its own keys.
func TestHeldByNobody(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		granted, held, broken int
	}{
		{3, 0, 1}, {5, 0, 1}, {2, 1, 0}, {4, 1, 0}, {2, 0, 1}, {1, 1, 1},
	} {
		h := newHistory(1, 5)
		h.asked(0, redlock.OpAcquire, 0, "x")
		for n := range c.granted + c.held {
			s := redlock.Done
			if n >= c.granted {
				s = redlock.Others
			}
			h.executed(0, redlock.OpAcquire, s, 0, n, "x", 0)
		}
		h.event(1, history.Refused, 0, "", int64(history.RefusedHeld))
		if got := len(marginsOf(Check(h.History), scenario.WrongResult)); got != c.broken {
			t.Errorf("%d granted, %d held: wrong-result broken %d times, want %d", c.granted, c.held, got, c.broken)
		}
	}
}

// TestLeftoverKeyOfALaterAttempt: if two attempts have the same owner value, a key that was set
// after the second one had begun is not a leftover of the first.
func TestLeftoverKeyOfALaterAttempt(t *testing.T) {
	t.Parallel()
	for set, broken := range map[int64]int{15 * milli: 1, 30 * milli: 0} {
		h := newHistory(2, 3)
		h.asked(0, redlock.OpAcquire, 0, "x")
		if set < 20*milli {
			h.executed(set, redlock.OpAcquire, redlock.Done, 0, 1, "x", 5000)
		}
		h.asked(20*milli, redlock.OpAcquire, 0, "x")
		if set > 20*milli {
			h.executed(set, redlock.OpAcquire, redlock.Done, 0, 1, "x", 5000)
		}
		if got := len(marginsOf(Check(h.History), scenario.LeftoverKey)); got != broken {
			t.Errorf("set at %v: leftover-key broken %d times, want %d", time.Duration(set), got, broken)
		}
	}
}
