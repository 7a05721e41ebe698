package invariants

import (
	"math/bits"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// The checks of wrong-result compare what a call has returned to a client with what the nodes really did.

// wrongResult reports that a client has got an untrue result about its lock, such as that it
// "holds" it. The format says what is wrong with that. The text has the time at which the lock returned. The violation
// has the time of its event, so that a trace reaches that event.
func wrongResult(c *Checker, e *history.Event, claim, format string, args ...any) {
	key, returnedAt := c.h.Text(e.Key), e.At
	if e.Kind == history.Granted || e.Kind == history.Extended {
		returnedAt = event.ReturnedAt(c.h, e)
	}
	c.report(Violation{Invariant: scenario.WrongResult, At: e.At, Key: key}, 1e9,
		"%s was told at %v that it %s the lock on %q"+format, append([]any{c.client(e), returnedAt, claim, key}, args...)...)
}

// checkGrant: a lock that a client gets was granted by a quorum and had not expired when the call returned.
func checkGrant(c *Checker, e *history.Event) {
	reading := e.Local
	if returnedAt := event.ReturnedAt(c.h, e); returnedAt < e.At {
		reading = c.clock(int(e.Client)).At(returnedAt)
	}
	if reading >= event.Deadline(e) {
		wrongResult(c, e, "holds", ", which had expired %v before", time.Duration(reading-event.Deadline(e)))
	}
	if a := c.attempts.newestOf(e.Owner); a.Event != nil && a.granted < c.quorum() {
		wrongResult(c, e, "holds", ", which only %d of %d servers had granted; a majority is %d", a.granted, len(c.nodes), c.quorum())
	}
}

// checkExtension: a lock that was over when the call returned can't be extended.
func checkExtension(c *Checker, e *history.Event, l *Lease) {
	if returnedAt := event.ReturnedAt(c.h, e); returnedAt >= l.TrustEnds {
		wrongResult(c, e, "still holds", ", which had ended %v before", time.Duration(returnedAt-l.TrustEnds))
	}
}

// An extension is what the servers have answered to a call of Extend that has not returned. Each server has one bit.
type extension struct{ sent, refused uint64 }

// note reads an event whose Op is OpExtend.
func (x *extension) note(e *history.Event) {
	switch e.Kind {
	case history.Asked:
		*x = extension{}
	case history.Sent:
		x.sent |= 1 << e.Node
	case history.Received:
		if e.Status == redlock.Gone || e.Status == redlock.Others { // before it was sent: an answer to an earlier extension
			x.refused |= x.sent & (1 << e.Node)
		}
	}
}

// checkFailedExtension: if so many nodes refused an extension that another client could have the
// lock, the call must report it as lost.
func checkFailedExtension(c *Checker, e *history.Event) {
	if n := bits.OnesCount64(c.owners[e.Owner].extension.refused); n >= c.mustBlock() {
		wrongResult(c, e, "may still hold", ", though %d of %d servers did not have its key", n, len(c.nodes))
	}
}

// checkFence: a client gets the fencing token that the nodes accepted.
func checkFence(c *Checker, e *history.Event) {
	a, token := c.attempts.newestOf(e.Owner), event.FencingToken(e)
	if a.Event == nil {
		return
	}
	if proposed := event.ProposedToken(a.Event); proposed > 0 && proposed != uint32(token) {
		wrongResult(c, e, "holds", " with fencing token %d, but the servers accepted %d", token, proposed)
	}
}

// checkRefusal: a call may report that another holds the lock only if a quorum answered and
// at least one node had another's key. Otherwise it is an outage.
func checkRefusal(c *Checker, e *history.Event, a *attempt) {
	if a.Event != nil && event.Refusal(e) == history.RefusedHeld && (a.granted+a.held < c.quorum() || a.held == 0) {
		wrongResult(c, e, "did not get", " because another holds it, but only %d of %d servers had another's key", a.held, len(c.nodes))
	}
}

// checkRelease: "released" means that a quorum deleted the key.
func checkRelease(c *Checker, e *history.Event) {
	if a := c.attempts.newestOf(e.Owner); a.Event != nil && e.Note == 0 && a.freed < c.quorum() {
		wrongResult(c, e, "has released", ", which only %d of %d servers had freed", a.freed, len(c.nodes))
	}
}
