package redlock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/redlock/internal/lease"
	"driftlock/redlock/internal/redisnode"
)

// What an attempt that has failed tells its caller, and the other processes.

// fairnessRequestFor returns the message with which the release of a failed attempt asks other processes to give way. It is
// empty unless this process has been losing for a while. See [WithTurns].
func (l *core) fairnessRequestFor(ctx context.Context, key string, outcome lease.Outcome, took time.Duration) string {
	if outcome != lease.Refused || broadcast.Ended(ctx) { // took is no round trip, or the call is leaving
		return ""
	}
	return l.waitlist.NoteRefusal(key, took)
}

// whyRefused returns the failure of an attempt. V and released have the answers to its acquire and its release.
func (l *core) whyRefused(key string, t *terms, outcome lease.Outcome, took time.Duration, v, released *tally) *failure {
	f := &failure{op: OpAcquire.String(), key: key, tally: *v}
	switch {
	case l.closed.Load():
		f.class = ErrClosed
	case released.RulesOut(released.Said(lease.WrongType)): // to a SET NX, any key is just taken
		f = wrongType(key)
	case outcome == lease.TooLate:
		f.class = ErrValidityExpired
		f.note = fmt.Sprintf("it took %v. A ttl of %v may be trusted for %v, and at least %v must be left",
			took, t.TTL, t.Validity, max(l.minValidity, 1))
	case outcome == lease.Refused:
		f.class = ErrLockAlreadyHeld
	default:
		f.class = v.whyNoQuorum()
	}
	f.also = refusedReleases(v, released)
	return f
}

// refusedReleases returns the errors of the nodes that forbid the release of an attempt, unless its acquire
// failed there too. Such a node keeps each key until it expires, so the holder may be a job that has long ended.
func refusedReleases(acquired, released *tally) (refusals []error) {
	for _, e := range released.failures {
		isNamed := slices.ContainsFunc(acquired.failures, func(other *NodeError) bool { return other.Node == e.Node })
		if !isNamed && errors.Is(e.Err, redisnode.ErrScriptRefused) {
			refusals = append(refusals, e)
		}
	}
	return refusals
}
