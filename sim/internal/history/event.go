package history

import (
	"driftlock/redlock"
	"fmt"
	"strings"
)

// An Event is something that happened. Its Kind says what the other fields mean. A field that means
// nothing is 0, but Client and Node are then -1.
//
// It is an alias of a struct literal, so that sim.Event can be the same type, and still show its fields in go doc.
type Event = struct {
	At     int64 // true time in nanoseconds
	Local  int64 // what the machine's clock showed: a node's wall clock, or the clock that the client uses
	Value  int64
	Kind   EventKind
	Op     redlock.Op
	Status redlock.Status
	Client int16
	Node   int16  // a node, a resource or another client: see Scenario.Place
	Proc   int16  // the process of the client; -1 for its connection or a timer
	Nth    uint32 // the number of the message from the client to the node, from 1; of Granted and Extended: the TTL in ms; of Asked: the fencing token
	Key    Text
	Owner  Text // the owner value of one attempt
	Note   Text // an error or a log line
}

// A Text is the number of a string in the history. The empty string has the number 0.
type Text int32

// EventKind says what happened.
type EventKind uint8

const (
	Started    EventKind = iota + 1 // a process began; Value 1: it is the first of a program that has started again
	Ended                           // a process returned; Note: how, unless normally; Value 1: the client's program ended with it
	Read                            // a process read its clock; Local: the reading
	Slept                           // a process began to sleep; Value: for how long, on its clock
	Asked                           // a process began to send a request to all nodes; Op, Key, Owner; Value: how long it waits, on its clock
	Sent                            // a client sent request Nth to a node; Op, Key, Owner; Value: when it arrives, LostOnWay or RefusedByHost
	Executed                        // a node executed request Nth of a client; Op, Key, Owner, Status; Value: the millisecond at which the key expires, or 0; Note: why a release was none
	Dropped                         // a node was down and did not execute request Nth; Value: when the client learns that, 0 for never
	Answered                        // a node replied to request Nth; Value: when the reply arrives, or LostOnWay
	Received                        // a client received the reply to request Nth; Op, Status
	GaveUp                          // a client's connection gave up waiting for the reply to request Nth
	Granted                         // Acquire succeeded; Key, Owner; Value: the reading until which the holder trusts the lock; Status: Done for a redlock that the code has made itself, if it is recognised or fenced
	Refused                         // Acquire failed; Key, Note; Value: a Refusal
	Extended                        // Extend succeeded; Key, Owner; Value: the reading until which the holder trusts the lock now
	Unextended                      // Extend failed; Key, Owner, Note; Value 1: the holder learned that it has lost the lock
	Releasing                       // a process called Release; Key, Owner
	Released                        // Release returned; Key, Owner; Note: the error, if any
	Lost                            // the context of a holder ended; Key, Owner, Note
	Faulted                         // a fault began; Value: its index in the scenario
	Healed                          // a fault ended; Value: its index in the scenario
	Holds                           // a node had Key after a fault; Owner: 0 if it had no such key; Value: the millisecond at which the key expires
	Wanted                          // a process called Acquire or AcquireOrExtend; Key; Value is 1 if the code has made the lock itself
	Fenced                          // the lock that was just granted has a fencing token; Key, Owner; Value: the number
	Wrote                           // a process sent write Nth to a resource; Value: when it arrives, LostOnWay or RefusedByHost
	Stored                          // a resource executed write Nth of a client; Status: Done, or Others if it refused; Value: the fencing token, 0 for none
	Noted                           // a process logged Note
	Over                            // the time of the run was up, and all contexts ended
	Used                            // a process used what the lock protects; Note: its name; Value: the fencing token, 0 for none; Status: Done, or Others if it was refused
	Due                             // a scheduled job was due; Key: its name; Value: the number of the tick
	Ran                             // a process runs the job that was due last; Key: its name
	Failed                          // a client's code panicked or ended the test, and so the run; Note: why

	Named   // the test says that keys are locks; Key: their pattern
	Writing // a process began a write that takes time and can't be taken back; Note: the resource

	// Entered: a process entered its Nth critical section. Key: its name; Value: the true time of the call, which
	// may have waited for the end of a pause; Status: Done if a pause is no excuse for an overlap.
	Entered
	Left // a process left its Nth critical section; Key: its name

	// Looked: a process read a resource. Note, Value and Status are as for Used. A write that rests on the read has
	// its step as Nth.
	Looked
	Unmet  // after the recovery period, what a process had said must hold did not; Key: what; Note: the error
	Killed // a client had not returned at the end of its shutdown's grace period, so its program was ended

	// These are about connections between clients. Node is the other one. If an event Looked or Used has a Node, that
	// machine has used the resource for a request of the event's client.
	Requested // a process made a request; Note: what
	Carried   // a client sent a TCP segment; Note: what; Value: when it arrives, LostOnWay or RefusedByHost
	Accepted  // a client's program accepted a connection; Key: the address that was dialled

	// Promised: a client, or a fake on the server Node, backs nobody but Owner for the lease on Key. Value: the reading
	// of its clock until which it does so.
	Promised
)

// These values of Sent, Answered and Wrote are not times.
const (
	LostOnWay     = -1 // the message never arrives
	RefusedByHost = -2 // nothing listens there, and the sender gets an error
)

// kindNames has the order of the constants.
var kindNames = strings.Fields(`unknown started ended read slept asked sent executed dropped answered heard gave-up granted refused
	extended unextended releasing released lost faulted healed holds wanted fenced wrote stored noted over used due ran failed
	named writing entered left looked unmet killed requested carried accepted promised`)

// String returns a word such as "granted".
func (k EventKind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// A Refusal says why an acquire failed.
type Refusal int64

const (
	RefusedOther Refusal = iota
	RefusedHeld
	RefusedOutage
	RefusedTooLate
)
