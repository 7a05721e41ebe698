package redlock

import (
	"context"
	"time"
)

// A front has the methods of a Locker. It passes each call to the core: through the simulator's witness, if the lock
// or its caller is in a simulation.
type front struct {
	core
	db int // the database of its first node, which tells apart two locks with the same key
}

// Acquire takes the lock on key for ttl, and returns its token. It does not renew the lock, so finish the work while the
// token is valid, or keep it alive with [Watch]. [Do] does all of that in one call.
//
//	token, err := lock.Acquire(ctx, "order-7", 10*time.Second)
//	if err != nil {
//		return err
//	}
//	defer lock.Release(ctx, "order-7", token)
//
// By default Acquire waits for as long as another client holds the key, so give ctx a timeout. It tries again after a
// backoff of up to 250 ms ([WithRetry]), and at once when it hears of a release. If too few servers answer, it gives
// up after half the TTL or 5 s, whichever is shorter ([WithOutageBudget]).
//
// If it gives up, the error is [ErrLockAlreadyHeld], [ErrNoQuorum], [ErrOverloaded] or [ErrValidityExpired]. If ctx is canceled,
// the error matches the cause of ctx, and also the error of the last attempt. After an error the caller holds nothing. To
// make sure of that, Acquire may return up to a node timeout after ctx is canceled.
//
// The lock is not reentrant: a second Acquire of a key waits for the first, even in the same goroutine. But if ctx is the
// context that [Do] or [Watch] has made for that key, the wait could never succeed, so the call fails at once.
func (l *front) Acquire(ctx context.Context, key string, ttl time.Duration) (Token, error) {
	token, err := l.locker(key).Acquire(ctx, key, ttl)
	l.noteToken(ctx, key, token)
	return token, err
}

// TryAcquire makes one attempt to take the lock on key for ttl, and returns [ErrLockAlreadyHeld] if another client has it.
// Use it to skip work that another process is already doing:
//
//	token, err := lock.TryAcquire(ctx, "rebuild-cache", time.Minute)
//	if errors.Is(err, redlock.ErrLockAlreadyHeld) {
//		return nil
//	}
//
// A free key can get that error too: if simultaneous callers split the servers between them, or if the key is very busy
// and the lock has [WithFencing]. The other errors are those of Acquire. After an error the caller holds nothing.
func (l *front) TryAcquire(ctx context.Context, key string, ttl time.Duration) (Token, error) {
	token, err := l.locker(key).TryAcquire(ctx, key, ttl)
	l.noteToken(ctx, key, token)
	return token, err
}

// Extend makes the lock of token last for ttl from now, less the allowance for drift. It never moves the deadline to an
// earlier time. [Do] and [Watch] call it for you. To renew by hand:
//
//	err := lock.Extend(ctx, "order-7", token, 10*time.Second)
//	if errors.Is(err, redlock.ErrLockLost) {
//		return err // stop working
//	}
//
// The lock is lost if the error is [ErrLockExpired], because the deadline has passed, or [ErrLockNotHeld], because the
// token was released or so many servers have lost the key that another client could have it. After any other error the
// old deadline stands. Extend tries as often as [WithRetry] says, which by default is until the deadline.
//
// An answer still counts if it arrives after its attempt has timed out. If Extend reaches a quorum only with such late
// answers, it makes one more attempt, to get a later deadline. If that attempt gets no quorum, ttl counts from the start
// of the call.
//
// The token may have been granted by another lock that uses the same servers, even if it lists them in another order. If
// one of the two locks has more servers, their quorums may differ, and the larger quorum must confirm the extension. A
// lock with fewer servers than that quorum, such as one Lock of a DistributedLock, returns [ErrBadArgument].
func (l *front) Extend(ctx context.Context, key string, token Token, ttl time.Duration) error {
	return l.locker(key).Extend(ctx, key, token, ttl)
}

// TryExtend makes one attempt to let the lock of token last for ttl from now. It is Extend without the retries. If the
// error matches [ErrLockLost], stop working. After any other error the old deadline stands.
func (l *front) TryExtend(ctx context.Context, key string, token Token, ttl time.Duration) error {
	return l.locker(key).TryExtend(ctx, key, token, ttl)
}

// AcquireOrExtend extends token, or acquires the lock if it is lost or token is the zero Token. It suits a leader that
// calls it at the start of each round:
//
//	token, again, err = lock.AcquireOrExtend(ctx, "leader", token, 10*time.Second)
//	if again {
//		reloadState() // another process may have been the leader in between
//	}
//
// The result again is true if the lock was acquired anew, and t is then a new token. After an error t is the old token,
// which may still be valid. The call waits and fails as Extend and Acquire do.
func (l *front) AcquireOrExtend(
	ctx context.Context, key string, token Token, ttl time.Duration,
) (t Token, again bool, err error) {
	t, again, err = l.locker(key).AcquireOrExtend(ctx, key, token, ttl)
	if again {
		l.noteToken(ctx, key, t)
	}
	return t, again, err
}

// Release ends the validity of token at once, deletes its keys on all servers, and wakes those who wait for the key. It
// works even if ctx is canceled, so it is safe to defer. Its result says whether the work was protected to the end:
//
//   - nil: the lock was held until now.
//   - [ErrLockExpired]: the deadline had passed before the call.
//   - [ErrLockNotHeld]: too many servers had lost the key before the deadline.
//   - [ErrReleaseUnknown]: too few servers answered, or they answered after the deadline that the keys were gone, or the
//     token was already released.
//
// There is no need to call it again after an error, because the lock itself repeats the request to servers that have not
// answered. Once ctx is canceled, Release waits for at most one more node timeout. If the token has expired and the lock is
// overloaded, Release sends nothing, and the keys expire by themselves.
func (l *front) Release(ctx context.Context, key string, token Token) error {
	return l.locker(key).Release(ctx, key, token)
}
