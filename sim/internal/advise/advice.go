package advise

// This file recognizes common mistakes in the history of a failing run, and words the Try line for each. It makes no runs.
// For example, a client that releases its lock with a bare DEL, and so deletes the key of the next holder, gets:
//
//	Try: compare the key's value and change the key in one script: DEL alone hits whoever holds it
//
// The invariant that the run has violated narrows down the mistake, and the call that has violated it decides.

import (
	"cmp"
	"fmt"
	"slices"

	"driftlock/redlock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

const suspendAdvice = "time the lease with a clock that counts a suspend, such as clock.Boottime(): " +
	"Go's monotonic clock stops in one"

// A mistakeFinder reads one run that has violated an invariant.
type mistakeFinder struct {
	run        *outcome.Outcome // its Violation is not nil
	needsFault bool             // the run passes without its faults
	isSmall    bool             // it has only the faults that it needs, so advice may blame one just for being there
}

// advice returns what to change in the code, or "" if the history shows no known mistake.
func (m mistakeFinder) advice() string {
	v := m.run.Violation
	call := cmp.Or(v.Call, &history.Call{Step: 1}) // without a call, take the run's first event, which is no write
	write := &m.run.History.All[call.Step-1]

	switch {
	case v.Invariant == scenario.WrongOwner:
		return m.aboutForeignKey(call)
	case v.Invariant == scenario.NoRecovery && call.IsCommand():
		return m.aboutKeyThatStays()
	case missesSuspend(m.run):
		return suspendAdvice
	case m.servesLateRequest(write):
		return prose.If(m.isSmall, "a request can arrive after its sender has lost the lock: send a fencing token with each "+
			"read and write, and let the receiver refuse older ones (fence.Handler)")
	case v.Invariant == scenario.LostUpdate && event.IsFencedWrite(write) && m.hasReadWithoutToken(write):
		return "present the fencing token before you read (ReadFenced), so that no late write can come in between"
	case v.Invariant == scenario.StaleWrite && event.IsFencedWrite(write):
		return "give each holder a higher fencing token than the last, as redlock.WithFencing does"
	case m.run.IsInSuite:
		return "" // package simlock tests a lock, and the remaining advice is about the work under it
	}

	isBadWrite := v.Invariant == scenario.StaleWrite || v.Invariant == scenario.LostUpdate
	switch {
	case m.needsFault && m.isPausedAtWork(call) && !event.IsFencedWrite(write):
		return prose.If(m.isSmall, fenceWrites(m.run, "a pause can follow any check"))
	case m.needsFault && isBadWrite && m.readsGrantLate():
		return coverage.DeadlineAdvice
	case v.Invariant == scenario.StaleWrite && !event.ByHandler(write):
		return m.aboutWriteWithoutLock(write.Client)
	}
	return ""
}

// aboutForeignKey returns the advice for a call that has changed the key of another client.
func (m mistakeFinder) aboutForeignKey(call *history.Call) string {
	switch call.Name {
	case "DEL", "UNLINK", "GETDEL", "EXPIRE", "PEXPIRE":
		return "compare the key's value and change the key in one script: " + call.Name + " alone hits whoever holds it"
	case "SET", "SETEX", "PSETEX", "GETSET", "MSET":
		return "take the key with SET NX, and renew it in a script that compares its value: " +
			"this " + call.Name + " replaces it, whoever holds it"
	}

	// A script may compare the value. That doesn't help if two clients store the same one.
	storedBy := map[history.Text]int16{}
	for _, e := range m.run.History.All {
		if e.Kind != history.Executed || e.Status != redlock.Done || !lockop.Acquires(e.Op) {
			continue
		}
		if client, isUsed := storedBy[e.Owner]; isUsed && client != e.Client {
			return fmt.Sprintf("store a new random value each time: two clients have stored %.40q", m.run.History.Text(e.Owner))
		}
		storedBy[e.Owner] = e.Client
	}
	return ""
}

// aboutKeyThatStays returns the advice for a key that blocks the other clients for good.
func (m mistakeFinder) aboutKeyThatStays() string {
	h := m.run.History
	for i := range h.All {
		if e := &h.All[i]; event.SetsEndlessTTL(e) && h.Text(e.Key) == m.run.Violation.Key {
			return driftfactor.CheckUnit // a TTL of a century or more, as when nanoseconds are passed for seconds
		}
	}
	return "set the key and its TTL in one command: SET with NX and PX"
}

// aboutWriteWithoutLock returns the advice for a client that has written when it didn't hold its lock.
func (m mistakeFinder) aboutWriteWithoutLock(client int16) string {
	h, v := m.run.History, m.run.Violation
	clientHad := func(kinds ...history.EventKind) bool {
		return slices.ContainsFunc(h.All, func(e history.Event) bool {
			return e.Client == client && e.At <= v.At && h.Text(e.Key) == v.Key && slices.Contains(kinds, e.Kind)
		})
	}
	if v.Lease == nil { // it has never got the lock
		return prose.If(clientHad(history.Refused), "don't write if Acquire returned an error")
	}
	switch {
	case v.Lease.Released:
		return "write before you release the lock, or acquire it again"
	case v.Lease.Inferred(): // only the key shows this lease, so the code's own deadline is not known
		return ""
	case !m.run.Verdict.UsesRedlock():
		return "stop when the lock ends: give every call and every wait a context with the lock's deadline"
	case clientHad(history.Extended, history.Unextended):
		return coverage.ContextAdvice
	case isPaused(m.run, v.Lease.Client, v.Lease.TrustEnds, false): // the pause may have kept redlock.Do from renewing
		return coverage.ContextAdvice
	}
	return "the lock was never renewed: run the work in redlock.Do, and give its context to every call and every wait"
}

// hasReadWithoutToken reports whether the read on which a write rests has presented no fencing token.
func (m mistakeFinder) hasReadWithoutToken(write *history.Event) bool {
	read := &m.run.History.All[event.ReadStep(write)-1]
	return event.FencingToken(read) == 0
}

// servesLateRequest reports whether a handler has written without a token, in a run in which an aimed fault or a partition
// has made some request late.
func (m mistakeFinder) servesLateRequest(write *history.Event) bool {
	if !event.IsUnfencedWrite(write) || !event.ByHandler(write) {
		return false
	}
	wasDelayed := func(injected history.Injection) bool { return injected.Kind == scenario.LateRequest }
	if m.run.HasOnlyAimedFaults() && slices.ContainsFunc(m.run.History.Injections, wasDelayed) {
		return true
	}
	wasHeldBack := func(a scenario.Aimed) bool { return a.Kind == scenario.LateRequest }
	return slices.ContainsFunc(disturbedCalls(m.run, byCuts(m.run.Scenario.Network.Cuts)), wasHeldBack)
}

// isPausedAtWork reports whether an aimed fault has held a client up at its marked work, and so after its last check of the
// lock. If the violating call is made inside a fake, a pause before the call of a fake counts too.
func (m mistakeFinder) isPausedAtWork(call *history.Call) bool {
	return slices.ContainsFunc(m.run.History.Injections, func(injected history.Injection) bool {
		if injected.Call == fault.AtFake && injected.Kind == scenario.PauseBefore && event.IsInFake(call) {
			return true
		}
		return event.IsWork(injected.Call) && injected.Kind != scenario.CrashAfter
	})
}

// readsGrantLate reports whether the run's only fault has paused a client before it read that it had got a lock.
func (m mistakeFinder) readsGrantLate() bool {
	h := m.run.History
	if len(h.Injections) != 1 || !m.run.HasOnlyAimedFaults() || h.Injections[0].Kind != scenario.PauseBeforeReply {
		return false
	}
	pause := &h.Injections[0]
	return slices.ContainsFunc(h.Calls, func(c history.Call) bool {
		isPausedCall := c.At == int64(pause.From) && c.Name == pause.Call && m.run.Scenario.Clients[c.Client].Name == pause.On
		return isPausedCall && c.IsCommand() && target.TakesLock(h, &c)
	})
}

// missesSuspend reports whether the violation of a run is work that the code has done because its clock has missed a
// suspend.
func missesSuspend(o *outcome.Outcome) bool {
	return slices.ContainsFunc(invariants.LateWorkOf(&o.Verdict), func(late invariants.LateWork) bool {
		return late.Violation.Lease == o.Violation.Lease && late.Violation.Other == o.Violation.Other
	})
}
