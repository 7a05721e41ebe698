package transport

import (
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/protocol"
)

// An item is a queued request.
type item struct {
	req     *protocol.Request
	since   time.Duration      // when it was queued
	until   time.Duration      // then it is too late to send it
	to      Receiver           // nil: no caller waits
	options *broadcast.Options // nil: a plain broadcast

	refused, lasting bool // of a release that is sent again: see refusals
}

// deadline returns that of the lock that an extend is about. A plain broadcast ranks its releases by it too.
func (it *item) deadline() time.Duration {
	if it.options != nil && it.options.Renewal != nil && it.options.Renewal.Validity > 0 {
		return it.since + it.options.Renewal.Validity
	}
	return it.since + it.req.TTL/2 // a guess: a renewal starts with about two thirds left
}

// hopeless reports whether it is an extend whose answer would probably come after the deadline, if batches take that
// long. By earliest deadline first, a backlog that is too long would send only those, and every lock would be lost.
// If the caller has left, the other nodes have decided, and this one still needs the extend.
func (it *item) hopeless(now, batch time.Duration) bool {
	c, own := it.to.(leaver)
	return own && it.req.Op == protocol.OpExtend && it.deadline()-now < min(batch+batch/8, it.req.TTL/20) && !c.callerLeft()
}

// isAttempt reports whether it is the first acquire of its owner.
func (it *item) isAttempt() bool { return it.req.Op == protocol.OpAcquire && it.backfill() == nil }

func (it *item) backfill() *broadcast.Backfill {
	if it.options == nil {
		return nil
	}
	return it.options.Backfill
}

// A leaver is a Receiver that knows whether its caller still waits: a call of the production transport.
type leaver interface{ callerLeft() bool }

// A holding is what a release frees.
type holding struct{ key, owner string }

func holdingOf(r *protocol.Request) holding { return holding{r.Key, r.Owner} }

// supersedes reports whether a release or an extend makes an earlier request of its owner needless.
func (it *item) supersedes(old *item) bool {
	if old.isAttempt() {
		return it.req.Op == protocol.OpRelease
	}
	c, ok := old.to.(leaver)
	if !ok || old.options == nil || old.req == it.req || old.req.Op != protocol.OpExtend {
		return false
	}
	return it.req.Op == protocol.OpRelease || it.req.TTL >= old.req.TTL && c.callerLeft()
}
