package verdict

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// A fault can change a server's keys without any command. After a crash or a failover, the history therefore says whose key
// the server holds. Say that A has c1's key, crashes at 2s, and is back at 5s:
//
//	A still holds c1's key    the lifetime goes on, with the expiry that A has restored
//	A holds no key            the lifetime ends as Forgotten. It ends at 5s, because A has granted nothing since 2s
//	A holds c2's older key    c1's lifetime ends likewise, and a new one begins for c2

// restoreKey applies such an event to the lifetimes of its key. The event's Owner is 0 if the server holds no key.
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
