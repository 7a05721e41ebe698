// Package memlock is the lock of package redlock over a server in memory. Use it in unit tests of
// code that locks, and in programs that run on a single machine without Redis.
//
//	lock := memlock.New()
//	err := redlock.Do(ctx, lock, "orders", 10*time.Second, work)
//
// A test can take the lock away from the code under test, at any moment and
// without waiting: see [Lock.Occupy] and [Lock.Lose].
//
// # Fake time
//
// Run the test inside synctest.Test, and make the lock there, without redlock.WithClock. Renewals, expiry and the ticks
// of redlock.OncePerTick then all follow the bubble's time. If your code needs clockwork's fake clock, there are
// three traps:
//
//   - BlockUntilContext returns before a renewal has ended, so Advance can make redlock.Do lose its lock. Stay in the
//     bubble, call synctest.Wait before each Advance, and advance by at most a third of the TTL. The TTL of
//     redlock.OncePerTick is 30 s, or one tick if that is shorter.
//   - redlock.OncePerTick ignores the lock's clock. Also put the fake clock into its context, with clockwork.AddToContext.
//   - A call of redlock.OncePerTick that finds its tick taken backs off on that clock, so it blocks until the clock moves.
//
// For a test to copy, see "Unit tests" in docs/lock-recipes.md.
package memlock

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"driftlock/redlock"
)

// A Lock is a redlock.Locker whose only server is a map in this process. It is
// safe for concurrent use.
type Lock struct {
	*redlock.DistributedLock
	server *server

	mu      sync.Mutex
	granted map[string][]redlock.Token // the holders of each key: ParseToken can make several
	sweepAt int                        // see sweep
	changed *sync.Cond                 // granted has changed
}

// New returns a lock that no client holds. It takes the options of any other lock.
// With redlock.WithClock(fake), where fake is clockwork's fake clock, keys expire
// when the test says so; in a testing/synctest bubble they expire in its time.
// New panics if an option has a value that is not allowed.
func New(options ...redlock.Option) *Lock {
	server := &server{keys: map[string]entry{}, fences: map[string]uint64{}, wake: map[string]func(){}}
	options = append([]redlock.Option{redlock.WithNodeTimeout(time.Minute)}, options...) // a busy program is no outage
	lock, err := redlock.New([]redlock.Node{server}, options...)
	if err != nil {
		panic(err)
	}
	server.clock = lock.Clock()
	l := &Lock{DistributedLock: lock, server: server, granted: map[string][]redlock.Token{}}
	l.changed = sync.NewCond(&l.mu)
	return l
}

// Occupy makes another client the holder of key, until free is called. Whoever held
// the lock before loses it, as by Lose.
func (l *Lock) Occupy(key string) (free func()) {
	occupant := l.server.occupy(key)
	l.mu.Lock()
	holders := slices.Clone(l.granted[key])
	l.mu.Unlock()
	for _, token := range holders {
		l.notify(key, token)
	}
	return func() { l.server.release(key, occupant) }
}

// Lose makes every holder of key lose the lock now. A holder's context, from
// redlock.Do or redlock.Watch, has ended when Lose returns, and before anybody else
// can have the lock. If no client holds key, Lose waits until one does.
func (l *Lock) Lose(key string) {
	l.mu.Lock()
	for !anyValid(l.granted[key]) {
		l.changed.Wait()
	}
	l.mu.Unlock()
	free := l.Occupy(key)
	free()
}

// notify lets the holder of token notice that it has lost the key.
func (l *Lock) notify(key string, token redlock.Token) {
	const ttl = 365 * 24 * time.Hour // enough for any minimum validity
	l.DistributedLock.TryExtend(context.Background(), key, token, ttl)
}

func anyValid(tokens []redlock.Token) bool { return slices.ContainsFunc(tokens, redlock.Token.Valid) }

// sweep deletes the stale entries of a map when it has doubled, so that a call takes constant time on average.
func sweep[V any](m map[string]V, sweepAt *int, stale func(V) bool) {
	if len(m) > *sweepAt {
		maps.DeleteFunc(m, func(_ string, v V) bool { return stale(v) })
		*sweepAt = 2*len(m) + 16
	}
}

// Extend holds the lock of token for ttl from now. See [redlock.Locker].
func (l *Lock) Extend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) error {
	err := l.DistributedLock.Extend(ctx, key, token, ttl)
	if err == nil {
		l.grant(key, token)
	}
	return err
}

// TryExtend is Extend with a single attempt.
func (l *Lock) TryExtend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) error {
	err := l.DistributedLock.TryExtend(ctx, key, token, ttl)
	if err == nil {
		l.grant(key, token)
	}
	return err
}

// Acquire takes the lock on key for ttl, and waits while another caller holds it. See [redlock.Locker].
func (l *Lock) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	token, err := l.DistributedLock.Acquire(ctx, key, ttl)
	return l.grant(key, token), err
}

// TryAcquire is Acquire with a single attempt: if the lock is held, it returns redlock.ErrLockAlreadyHeld.
func (l *Lock) TryAcquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	token, err := l.DistributedLock.TryAcquire(ctx, key, ttl)
	return l.grant(key, token), err
}

// AcquireOrExtend extends token. If the lock is lost, or token is the zero Token, it acquires the lock and
// returns true.
func (l *Lock) AcquireOrExtend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) (redlock.Token, bool, error) {
	token, again, err := l.DistributedLock.AcquireOrExtend(ctx, key, token, ttl)
	return l.grant(key, token), again, err
}

// grant remembers who holds key. If Occupy has taken the key in the meantime, it did not know
// this holder yet.
func (l *Lock) grant(key string, token redlock.Token) redlock.Token {
	if token.Valid() {
		l.mu.Lock()
		sweep(l.granted, &l.sweepAt, func(holders []redlock.Token) bool { return !anyValid(holders) })
		others := slices.DeleteFunc(l.granted[key], func(t redlock.Token) bool { return t == token || !t.Valid() })
		l.granted[key] = append(others, token)
		l.changed.Broadcast()
		l.mu.Unlock()
		if !l.server.has(key, token.String()) {
			l.notify(key, token)
		}
	}
	return token
}
