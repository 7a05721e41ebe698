package verdict

import (
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
)

// This file applies each command that a server has executed to the lifetimes of its keys, and counts it for the attempt that
// has sent it. A SET NX that succeeds begins a Block, and is a grant for its attempt. One that finds another's key only
// shows the attempt that the lock is held.

// execute notes what a server has done with a key.
func (c *Checker) execute(e *history.Event) {
	attempt := c.attempts.newestOf(e.Owner)
	if e.Status != redlock.Done {
		isTaken := e.Status == redlock.Gone || e.Status == redlock.Others
		if lockop.Acquires(e.Op) && isTaken {
			attempt.held++
		}
		return
	}
	key := c.keyLog.newestOnNode(e)
	exists := key != nil && e.At < key.To
	effect := lockop.EffectOf(e.Op, exists)
	if exists && effect != lockop.Sets {
		keyCommand{c, e, key}.checkOwner()
	}
	switch effect {
	case lockop.Sets:
		if exists {
			key.To, key.Ends = e.At, Deleted
		}
		c.keyLog.add(e)
		if lockop.Acquires(e.Op) {
			attempt.granted++
		}
	case lockop.Deletes:
		attempt.freed++
		if exists {
			keyCommand{c, e, key}.endKey()
		}
	case lockop.ChangesTTL:
		if key != nil {
			c.keyLog.expire(key, e)
		}
	}
}

// A keyCommand is a command that deletes a key or changes its TTL.
type keyCommand struct {
	checker *Checker
	command *history.Event
	key     *Block // as the server had it at that moment
}

// endKey ends the lifetime of the key, and notes whether its owner has freed it.
func (k keyCommand) endKey() {
	e, key := k.command, k.key
	key.To, key.Ends = e.At, Deleted
	if key.set.Owner != e.Owner || k.sharesValue() {
		return
	}
	key.Ends = Freed
	key.overtook = e.Client == key.set.Client && sentBefore(e, &key.set)
	if event.ExpiresAtOnce(e) {
		key.Ends = Expired
	}
}

// sharesValue reports whether the key is another client's, and the command's client has set it to the same value before, as
// when all clients write "1". Then the client deletes that key for itself, and not for the other.
func (k keyCommand) sharesValue() bool {
	e := k.command
	if !event.IsCommand(e) || k.key.set.Client == e.Client {
		return false
	}
	for own := range k.checker.keyLog.ofOwner(e.Owner) {
		if own.set.Client == e.Client && own.set.Key == e.Key {
			return true
		}
	}
	return false
}

// sentBefore reports whether the request of one event has a lower number than that of another.
func sentBefore(a, b *history.Event) bool {
	return event.MessageOf(a).Number < event.MessageOf(b).Number
}
