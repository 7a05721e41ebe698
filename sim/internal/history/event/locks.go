package event

import (
	"slices"
	"strings"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

const (
	grants kinds = 1<<history.Granted | 1<<history.Extended
	ofKey  kinds = 1<<history.Executed | 1<<history.Holds
	fenced kinds = 1<<history.Fenced | 1<<history.Stored | 1<<history.Used | 1<<history.Looked
)

// Deadline returns the reading of its own clock until which a holder trusts the lock that it has got or extended, or
// scenario.Never.
func Deadline(e *history.Event) int64 { return grants.must(e).Value }

// Validity returns for how long from now a holder trusts that lock, on its own clock. The lock must have a deadline.
func Validity(e *history.Event) time.Duration { return time.Duration(Deadline(e) - e.Local) }

// lateNote is stored in recorded histories, and ReturnedAt parses it, so its wording must stay.
const lateNote = "the lock returned this result before a pause of "

// LateNote returns the note of a grant or an extension that is recorded after a pause of which the lock could not know.
func LateNote(pause time.Duration) string { return lateNote + pause.String() }

// ReturnedAt returns the true time at which a lock returned a grant or an extension. It is e.At, unless e has a [LateNote].
func ReturnedAt(h *history.History, e *history.Event) int64 {
	text, isLate := strings.CutPrefix(h.Text(grants.must(e).Note), lateNote)
	if !isLate {
		return e.At
	}
	pause, _ := time.ParseDuration(text) // LateNote wrote the text
	return e.At - int64(pause)
}

// TTL returns the TTL with which a lock was got or extended, or 0 if that is not known.
func TTL(e *history.Event) time.Duration { return time.Duration(grants.must(e).Nth) * time.Millisecond }

// Refusal returns why an acquire has failed.
func Refusal(e *history.Event) history.Refusal {
	return history.Refusal(kinds(1 << history.Refused).must(e).Value)
}

// NodeTimeout returns how long a client waits for the answers to the request that it has asked.
func NodeTimeout(e *history.Event) time.Duration {
	return time.Duration(kinds(1 << history.Asked).must(e).Value)
}

// LearnsOfLoss reports whether an extend has failed in a way that tells the holder that its lock is gone.
func LearnsOfLoss(e *history.Event) bool { return e.Kind == history.Unextended && e.Value == 1 }

// WantsOwnLock reports whether a process asks a redlock that its code has built, with settings of its own.
func WantsOwnLock(e *history.Event) bool { return e.Kind == history.Wanted && e.Value == 1 }

// IsOfOwnRedlock reports whether a grant comes from a redlock that the code has built.
// It is false for an extension, and for a lock without fencing tokens behind a witness.
func IsOfOwnRedlock(e *history.Event) bool { return grants.must(e).Status == redlock.Done }

// FencingToken returns the token of a grant, or the one that a read or write presents, or 0.
func FencingToken(e *history.Event) uint64 { return uint64(fenced.must(e).Value) }

// ProposedToken returns the low bits of the fencing token that an attempt proposes, or 0.
func ProposedToken(e *history.Event) uint32 { return kinds(1 << history.Asked).must(e).Nth }

// Expiry returns the millisecond of a server's wall clock at which a key expires: 0 if the server has no such key, and
// lockop.Forever or more if it has no TTL.
func Expiry(e *history.Event) (millisecond int64) { return ofKey.must(e).Value }

// Lifetime returns for how long from now that key lives, on the server's clock.
func Lifetime(e *history.Event) time.Duration {
	return time.Duration(Expiry(e)*int64(time.Millisecond) - e.Local)
}

// KeyTTL returns the TTL of a key that a server has just set: its lifetime, before the server has cut off a part of a
// millisecond.
func KeyTTL(e *history.Event) time.Duration {
	return (Lifetime(e) + time.Millisecond - 1).Truncate(time.Millisecond)
}

// SetsEndlessTTL reports whether a server sets a key with a TTL that is so long that the key counts as having none.
func SetsEndlessTTL(e *history.Event) bool {
	return e.Kind == history.Executed && e.Op == redlock.OpAcquire && Expiry(e) >= lockop.Forever
}

// ExpiresAtOnce reports whether a server deletes a key because it was given a time of expiry in the past.
func ExpiresAtOnce(e *history.Event) bool { return e.Kind == history.Executed && e.Note != 0 }

// LastGrant returns the last event by some time at which package redlock has granted a client a lock, or nil.
func LastGrant(h *history.History, client int, by int64) *history.Event {
	for i := range slices.Backward(h.All) {
		if e := &h.All[i]; e.Kind == history.Granted && int(e.Client) == client && e.At <= by && GrantedFactor(h, e) >= 0 {
			return e
		}
	}
	return nil
}

// GrantedFactor returns the drift factor that the validity of a grant shows, in parts per billion, with the scenario's drift
// buffer. The code may have set another than the scenario's. It returns -1 if the history lacks the attempt or the TTL,
// or if the lock is on a clock.Drifting.
func GrantedFactor(h *history.History, grant *history.Event) (ppb int64) {
	ttl := TTL(grant)
	drifts := h.Tokens().Clocks[h.Text(grant.Owner)].Stretch != 0
	if ttl == 0 || Deadline(grant) == scenario.Never || drifts {
		return -1
	}
	for _, e := range slices.Backward(h.All) {
		if e.Kind == history.Asked && e.Owner == grant.Owner && e.At <= grant.At && lockop.Acquires(e.Op) {
			allowance := int64(ttl) - int64(h.Scenario.Lock.Buffer) - (Deadline(grant) - e.Local)
			return max(0, allowance*1000/ttl.Milliseconds())
		}
	}
	return -1
}
