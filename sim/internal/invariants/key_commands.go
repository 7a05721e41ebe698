package invariants

import (
	"slices"

	"driftlock/redlock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file applies each command that a server has executed to the lifetimes of its keys, and counts it for the attempt that
// has sent it. A SET NX that succeeds begins a KeyLifetime, and is a grant for its attempt. One that finds another's key
// only shows the attempt that the lock is held.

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
	key     *KeyLifetime // as the server had it at that moment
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

// restoreKey is like execute for a fault, which changes a server's keys without any command. After a crash or a failover,
// an event says whose key the server holds, or has the Owner 0. Say that A has c1's key, and is down from 2s to 5s:
//
//	A still holds c1's key    the lifetime goes on, with the expiry that A has restored
//	A holds no key            the lifetime ends as Forgotten. It ends at 5s, because A has granted nothing since 2s
//	A holds c2's older key    c1's lifetime ends likewise, and a new one begins for c2
func restoreKey(k *keyLog, holds *history.Event) {
	e := *holds
	e.At = k.nodes[e.Node].Away.Skip(e.At) // when the server is back
	switch last := k.newestOnNode(&e); {
	case last == nil:
	case e.At < last.To && last.set.Owner == e.Owner:
		k.expire(last, &e)
		return
	case e.At < last.To:
		last.To, last.Ends = e.At, Forgotten
	case e.At == last.To && restartsEmpty(&k.input, &e): // the crash has lost the key before it could expire
		last.Ends = Forgotten
	}
	if e.Owner != 0 {
		k.add(&e)
	}
}

// restartsEmpty reports whether the server of an event is just back from a crash in which it has lost all keys.
func restartsEmpty(in *input, e *history.Event) bool {
	server, machine := &in.sc.Nodes[e.Node], &in.nodes[e.Node]
	return slices.ContainsFunc(in.sc.Faults, func(f scenario.Fault) bool {
		f.By = 0 // By loses only the last writes. A crash that loses keys without it loses all of them
		return f.On == server.Name && f.Kind == fault.Crash && f.Loses(server) && machine.Recovery(int64(f.At)) == e.At
	})
}
