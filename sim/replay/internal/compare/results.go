package compare

import (
	"context"
	"fmt"
	"strings"

	"driftlock/redlock"
	"driftlock/sim/internal/history"
)

// Two runs with different settings differ in almost every time and owner value, which says little. What a user wants to
// know is where a client's lock first behaves differently. So this file reduces each call of the lock to its operation,
// its key and the kind of its error. "replay diff doc-reply-after-12s --set lock.ttl=30s" then finds that the first
// result of c1 differs:
//
//	A: acquire "k": too little validity left
//	B: acquire "k": ok

// A result is how a call of a client's lock has ended, or that the client has learned of a loss.
type result struct {
	text string // without times, servers and owner values
	step int
	at   int64
}

var verbs = map[history.EventKind]string{
	history.Granted: "acquire", history.Refused: "acquire", history.Extended: "extend", history.Unextended: "extend",
	history.Released: "release", history.Lost: "watch",
}

func resultsOf(h *history.History, client string) (list []result) {
	for i, e := range h.All {
		verb, isResult := verbs[e.Kind]
		if !isResult || h.Scenario.Clients[e.Client].Name != client {
			continue
		}
		outcome := "ok"
		if hasError := e.Note != 0 && e.Kind != history.Granted && e.Kind != history.Extended; hasError {
			outcome = classOf(h.Text(e.Note))
		}
		list = append(list, result{fmt.Sprintf("%s %q: %s", verb, h.Text(e.Key), outcome), i + 1, e.At})
	}
	return list
}

var classes = []error{
	redlock.ErrLockAlreadyHeld, redlock.ErrValidityExpired, redlock.ErrNoQuorum, redlock.ErrOverloaded, redlock.ErrLockExpired,
	redlock.ErrLockNotHeld, redlock.ErrReleaseUnknown, redlock.ErrMaxHold, redlock.ErrClosed, redlock.ErrBadArgument,
	context.Canceled, context.DeadlineExceeded,
}

// classOf returns the kind of an error, of which a history has only the text. The text names its own kind first, and then causes.
func classOf(text string) string {
	class, first := "error", len(text)
	for _, err := range classes {
		if i := strings.Index(text, err.Error()); 0 <= i && i < first {
			class, first = err.Error(), i
		}
	}
	return class
}
