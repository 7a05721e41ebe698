// Package lockbug names the bugs that package buggylock can switch on.
package lockbug

import "slices"

// The bugs, by the names that scenarios use.
const (
	// How long the lock is trusted.
	DriftAdded       = "drift-added"         // the drift allowance and the buffer are added to the validity, not subtracted
	ConstantAdded    = "constant-added"      // the buffer is added to the validity
	NoBuffer         = "no-buffer"           // the buffer is not subtracted
	NoTruncation     = "no-truncation"       // the validity ignores that keys live for whole milliseconds
	AnchorAtReply    = "anchor-at-reply"     // the validity begins after the answers, not before the requests
	AnchorAtFirstTry = "anchor-at-first-try" // the validity begins before the first attempt, even if a later one succeeds
	NoElapsedCheck   = "no-elapsed-check"    // an attempt may take longer than the validity
	WallClockLease   = "wall-clock-lease"    // all times are measured by the wall clock

	// When the lock is granted.
	QuorumOfReachable = "quorum-of-reachable"  // more than half of the nodes that answer are enough
	HalfQuorum        = "half-quorum"          // half of the nodes are enough
	ErrorCountsAsHeld = "error-counts-as-held" // an outage is reported as a lock that another client has
	OwnKeyRefused     = "own-key-refused"      // the library sends a SET again, and takes the client's own key for another's
	WaitForAll        = "wait-for-all"         // waits for all nodes, up to the timeout
	LocalMutex        = "local-mutex"          // a mutex in the process, which asks no node

	// What the lock writes.
	TokenPerAcquire = "token-per-acquire" // all attempts of one Acquire have the same owner value
	ConstantToken   = "constant-token"    // all clients have the same owner value
	SetNXThenExpire = "setnx-then-expire" // the key and its TTL are set by two commands
	NoTTL           = "no-ttl"
	FenceInSetRound = "fence-in-set-round" // each node increments a counter, and the highest answer is the fencing token
	FenceByClock    = "fence-by-clock"     // the fencing token is a reading of the client's clock

	// How the lock is released.
	ReleaseWithoutCompare  = "release-without-compare"
	ReleaseOnlyGranted     = "release-only-granted"  // a failed attempt is released only on nodes that are known to have granted it
	ReleaseOvertakesSet    = "release-overtakes-set" // each request has a connection of its own
	ReleaseAlwaysOK        = "release-always-ok"     // Release never returns an error
	NoReleaseBeforeRetry   = "no-release-before-retry"
	ReleaseOnCallerContext = "release-on-caller-context" // a failed attempt is not released if the caller's context has ended
	LockstepRetry          = "lockstep-retry"            // all pauses are equally long

	// How the lock is extended.
	ExtendRecreates     = "extend-recreates"     // an extension sets a key again that is gone, and counts that
	ExtendWithoutOwner  = "extend-without-owner" // an extension does not check whose key it is
	ExtendShortens      = "extend-shortens"
	ExtendAfterDeadline = "extend-after-deadline"
	ExtendWithoutQuorum = "extend-without-quorum" // one node is enough
	WatchSurvivesLoss   = "watch-survives-loss"   // the holder's context does not end when the lock is lost
)

var flaws = []string{
	DriftAdded, ConstantAdded, NoBuffer, NoTruncation, AnchorAtReply, AnchorAtFirstTry, NoElapsedCheck, WallClockLease,
	QuorumOfReachable, HalfQuorum, ErrorCountsAsHeld, OwnKeyRefused, WaitForAll, LocalMutex,
	TokenPerAcquire, ConstantToken, SetNXThenExpire, NoTTL, FenceInSetRound, FenceByClock,
	ReleaseWithoutCompare, ReleaseOnlyGranted, ReleaseOvertakesSet, ReleaseAlwaysOK, NoReleaseBeforeRetry, ReleaseOnCallerContext, LockstepRetry,
	ExtendRecreates, ExtendWithoutOwner, ExtendShortens, ExtendAfterDeadline, ExtendWithoutQuorum, WatchSurvivesLoss,
}

// Flaws returns the names of all bugs.
func Flaws() []string { return slices.Clone(flaws) }
