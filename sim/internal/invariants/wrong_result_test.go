package invariants

import (
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// The lease of a late result ends at lateDeadline, and the result is recorded at lateNotedAt.
const lateDeadline, lateNotedAt = 90 * milli, 5000 * milli

var lateResults = map[string]func(h testHistory){
	"grant": func(h testHistory) { h.grants(lateNotedAt, 0, "x", 100, lateDeadline, 0, 1) },
	"extension": func(h testHistory) {
		h.grants(0, 0, "x", 100, lateDeadline, 0, 1)
		h.event(lateNotedAt, history.Extended, 0, "x", 2*lateDeadline)
	},
}

// judgeLateResult judges a result whose client was paused from returnedAt until lateNotedAt.
func judgeLateResult(record func(h testHistory), returnedAt int64) Verdict {
	h := newHistory(2, 3)
	record(h)
	result := &h.All[len(h.All)-1]
	result.Local = lateNotedAt
	result.Note = h.Number(event.LateNote(time.Duration(lateNotedAt - returnedAt)))
	return Check(h.History)
}

// A pause between a lock's return and its note excuses only a result that was true when the lock returned.
func TestResultIsJudgedAtItsReturn(t *testing.T) {
	for name, record := range lateResults {
		for returnedAt, want := range map[int64]int{lateDeadline - 1: 0, lateDeadline: 1} {
			margins := marginsOf(judgeLateResult(record, returnedAt), scenario.WrongResult)
			if len(margins) != want {
				t.Errorf("%s returned at %v: %d wrong results, want %d", name, time.Duration(returnedAt), len(margins), want)
			}
		}
	}
}

func TestLateGrantIsJudgedByItsHoldersClock(t *testing.T) {
	onFastClock := func(h testHistory) {
		h.Scenario.Clients[0].Clock.Rate = clock.Ratio(2, 1)
		lateResults["grant"](h)
	}
	margins := marginsOf(judgeLateResult(onFastClock, lateDeadline/2), scenario.WrongResult)
	if len(margins) != 1 {
		t.Errorf("%d wrong results, want 1: the holder's clock showed the deadline", len(margins))
	}
}

func TestMessageOfLateResultLeavesOutThePause(t *testing.T) {
	for name, record := range lateResults {
		violations := judgeLateResult(record, lateDeadline+10*milli).Violations
		i := slices.IndexFunc(violations, func(v Violation) bool { return v.Invariant == scenario.WrongResult })
		if i < 0 {
			t.Fatalf("%s: no wrong result", name)
		}
		text := violations[i].Text
		if !strings.Contains(text, "was told at 100ms") || !strings.HasSuffix(text, " 10ms before") {
			t.Errorf("%s: got %q, want a result at 100ms that is 10ms late", name, text)
		}
	}
}

// Only the refusals that the failed call itself has received show that the lock is lost.
func TestFailedExtensionIsJudgedByItsOwnAnswers(t *testing.T) {
	const asked, sent, refused, failed = history.Asked, history.Sent, history.Received, history.Unextended
	for name, c := range map[string]struct {
		events []history.EventKind
		broken int
	}{
		"refused":                      {[]history.EventKind{asked, sent, refused, failed}, 1},
		"refused in an earlier call":   {[]history.EventKind{asked, sent, refused, asked, sent, failed}, 0},
		"an earlier call's answer":     {[]history.EventKind{asked, sent, failed, asked, refused, sent, failed}, 0},
		"the next call asks no server": {[]history.EventKind{asked, sent, failed, refused, failed}, 0},
	} {
		h := newHistory(1, 1)
		h.grants(0, 0, "x", 100, 90*milli, 0)
		for _, kind := range c.events {
			h.at(milli, history.Event{Kind: kind, Op: redlock.OpExtend, Status: redlock.Gone, Key: h.Number("k"), Owner: h.Number("x")})
		}
		if got := len(marginsOf(Check(h.History), scenario.WrongResult)); got != c.broken {
			t.Errorf("%s: wrong-result broken %d times, want %d", name, got, c.broken)
		}
	}
}
