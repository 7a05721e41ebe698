package event

import (
	"cmp"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// IsWork reports whether a call is what a lock protects: a write to a resource, or a critical section.
func IsWork(call string) bool { return call == scenario.CallWrite || call == scenario.CallSection }

// BeginsWork reports whether a pause before a call would come between the code's last check and its work. A write in a fake
// begins with the call that carries it.
func BeginsWork(c *history.Call) bool {
	return IsWork(c.Name) && !IsInFake(c) || c.Trip.CarriesWrite
}

// IsLocal reports whether a call sends no message.
func IsLocal(call string) bool { return IsWork(call) || call == scenario.CallRead }

// IsOfLock reports whether a call is one of a lock that the simulator knows.
func IsOfLock(call string) bool {
	return call == scenario.CallAcquire || call == scenario.CallExtend || call == scenario.CallRelease
}

// IsMessage reports whether a call is a Redis command, or a request to another client or a host.
func IsMessage(c *history.Call) bool { return c.IsCommand() || c.ToPeer }

// IsRequest reports whether a call goes to other machines.
func IsRequest(c *history.Call) bool { return IsOfLock(c.Name) || IsMessage(c) && !c.Trip.IsAside }

// StaysOnMachine reports whether a call is a request to a port of the caller's own machine. No fault hits it.
func StaysOnMachine(h *history.History, c *history.Call) bool {
	return c.ToPeer && int(h.Event(c.Step).Node) == h.Scenario.PlaceOf(c.Client)
}

// Callee returns the client or host that a call with ToPeer goes to.
func Callee(h *history.History, c *history.Call) *scenario.Client {
	return &h.Scenario.Clients[int(h.Event(c.Step).Node)-h.Scenario.PlaceOf(0)]
}

// IsToStore reports whether a call goes to a database.
func IsToStore(h *history.History, c *history.Call) bool { return c.ToPeer && Callee(h, c).Store != "" }

// CarriedMail returns the message of sim.Mailbox that departs at a step, or nil. The departure is the step after the call.
func CarriedMail(calls []history.Call, step int) *history.Call {
	n, found := slices.BinarySearchFunc(calls, step-1, func(c history.Call, step int) int { return c.Step - step })
	if !found || !calls[n].Trip.IsMail {
		return nil
	}
	return &calls[n]
}

// Ping is the name of a call that only checks its connection to a store.
const Ping = "PING"

// IsPing reports whether a call is one.
func IsPing(c *history.Call) bool { return c.ToPeer && c.Name == Ping }

// Brief returns the text by which calls count as the same. It lacks the ends of long values, which may have a timestamp.
func Brief(c *history.Call) string { return cmp.Or(c.Trip.Brief, c.Text) }
