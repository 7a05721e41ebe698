package redlock

// One attempt to extend a lock. Package lease decides what the answers do to the deadline. The attempt reads the clock for
// it, asks the nodes, and tells the gate how urgent it is, so that the gate can hold back new locks while renewals fall
// behind. For a lock of 9 s, the urgency depends on the time since its last grant or renewal:
//
//	up to 3s   early: the gate isn't told, and other requests may go first
//	3s to 6s   due: the attempt counts toward the load at which the gate closes
//	after 6s   late: it counts several times
//
// An attempt sends nothing if late answers to earlier attempts have made a quorum in the meantime.

import (
	"context"
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/redlock/internal/gate"
	"driftlock/redlock/internal/lease"
)

// An extendAttempt asks all nodes once to keep a key for longer.
type extendAttempt struct {
	extension *extension      // has the lock, the token's lease, the TTL, and the pooled answers of all attempts
	ctx       context.Context // from the second attempt on, it also ends when the pooled answers make a quorum

	// begin sets these.
	attempt    lease.ExtendAttempt
	start      time.Time
	renewal    *broadcast.Renewal // tells the transport how urgent the request is, and where late answers go
	isNeedless bool               // the pooled answers are a quorum already
	stop       context.CancelFunc // of ctx; nil in the first attempt
	gate       *gate.Gate         // counts the attempt; nil: it is early, or has left
	urgency    gate.Urgency
}

// attemptExtend makes one attempt of e, and returns when it started. It also reports whether the new deadline counts from
// an earlier attempt.
//
// It asks the nodes itself, between begin and end, to keep the stack shallow. Go starts new goroutines with the average
// stack size of the existing ones, so deeper renewals would double all stacks.
func attemptExtend(ctx context.Context, key string, e *extension) (start time.Time, isFromEarlierAttempt bool, _ *failure) {
	a := extendAttempt{extension: e, ctx: ctx}
	if f := a.begin(key); f != nil {
		return a.start, false, f.ofExtend(key, nil)
	}
	defer a.leave(false) // an observer may panic
	var answers *tally
	if !a.isNeedless {
		req := Request{Op: OpExtend, Key: key, Owner: e.state.owner, TTL: e.terms.TTL}
		answers = e.lock.ask(a.ctx, e.state, &req, e.terms.timeout, a.renewal)
		a.leave(!broadcast.Ended(a.ctx) && answers.unreachable())
	}
	isFromEarlierAttempt, f := a.end(key, answers)
	return a.start, isFromEarlierAttempt, f
}

// begin starts the attempt, or returns why the lease is over.
func (a *extendAttempt) begin(key string) *failure {
	e, state := a.extension, a.extension.state
	state.mu.Lock()
	now, deadline := state.now(), state.lease.Deadline()
	attempt, outcome := state.lease.BeginExtend(&e.pool, now)
	f, isFirst := state.failureFor(outcome, deadline, now), e.pool.Attempts() == 1
	a.attempt, a.start = attempt, now
	state.mu.Unlock()
	if f != nil {
		return f
	}
	if !isFirst {
		a.ctx, a.stop = e.untilWon(a.ctx)
		a.isNeedless = e.won()
	}
	a.announceUrgency(key, now, deadline)
	return nil
}

// announceUrgency prepares the note for the transport, and counts the attempt at the gate unless it is early. The deadline
// is zero for a token from ParseToken, whose extend counts as due.
func (a *extendAttempt) announceUrgency(key string, now, deadline time.Time) {
	e := a.extension
	a.renewal = &broadcast.Renewal{Votes: e}
	if !deadline.IsZero() {
		a.renewal.Validity = deadline.Sub(now)
	}
	if due := dueAt(deadline, e.terms.Validity, e.lock.pace(e.terms.TTL)); now.Before(due) {
		a.renewal.Early = due.Sub(now)
		return
	}
	a.gate, a.urgency = e.lock.gateOf(key), gate.Due
	if !deadline.IsZero() && now.After(lateAt(deadline, e.terms.Validity)) {
		a.urgency = gate.Late
	}
	a.gate.BeginExtend(a.urgency)
}

// leave takes the attempt off the gate's count, and tells the gate whether it has met an outage. Only the first call
// has an effect.
func (a *extendAttempt) leave(isOutage bool) {
	if a.gate != nil {
		a.gate.EndExtend(a.urgency, isOutage)
		a.gate = nil
	}
	if a.stop != nil {
		a.stop()
	}
}

// end passes the attempt's answers to the lease, or the pooled answers if only those decide. Answers is nil if the attempt
// was needless.
func (a *extendAttempt) end(key string, answers *tally) (isFromEarlierAttempt bool, f *failure) {
	e, state := a.extension, a.extension.state
	isUndecided := answers == nil || !answers.Won() && !answers.Lost()
	poolDecides := isUndecided && (e.won() || a.isNeedless)
	state.mu.Lock()
	defer state.mu.Unlock()
	var outcome lease.Outcome
	now := state.now()
	if poolDecides {
		answers = &tally{Tally: state.lease.Pooled(&e.pool), op: OpExtend, lock: e.lock}
		outcome = state.lease.EndExtendByPool(&e.pool, now)
	} else {
		outcome = state.lease.EndExtend(&e.pool, a.attempt, &answers.Tally, now)
	}
	switch outcome {
	case lease.OK:
		state.key = key
		return poolDecides && e.pool.Start().Before(a.start), nil
	case lease.NoQuorum:
		f = &failure{class: answers.whyNoQuorum()}
	case lease.TooLate:
		f = &failure{class: ErrValidityExpired, note: "the last answer that was needed came after the new deadline"}
	default:
		f = state.failureFor(outcome, state.lease.Deadline(), now)
	}
	return false, f.ofExtend(key, answers)
}
