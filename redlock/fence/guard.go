// Package fence protects data from writers that have lost their lock without noticing. A holder may
// be paused for longer than its lock lasts, and then write. So each holder of a lock gets a higher
// fencing token than all before it (redlock.WithFencing). It claims the resource with that token before
// it reads, and sends the token with each write. This package refuses a claim or a write if its token
// is lower than the highest one so far (ErrStale), or if it has none (ErrMissing).
//
// Use Column if the write changes one row of a database, Ledger for any other transaction, and
// Guard for data in memory.
//
// The same token may come again, because a holder may write several times. So this package does
// not notice if one write is sent twice, or if the writes of one holder arrive in the wrong order.
//
// # Claim before you read
//
// Fenced writes alone lose updates: the holder of 41 reads and is paused, 42 reads, the late write of 41
// is accepted because the resource has not seen 42 yet, and 42 overwrites it. So call Claim first. A
// write of 41 then either comes before the claim, and 42 reads it, or is refused.
//
// A read inside Ledger.Do or Guard.Do, together with its write, needs no claim. Nor does a write that
// depends on no read. Behind a Handler, a read is a claim.
//
// # Compare and write in one step
//
// If a program first compares the token and then writes, it may be paused in between: the holder
// of 41 passes, 42 writes, and then 41 writes. So Column compares in the statement that writes,
// Ledger in the same transaction, and Guard lets 42 wait until 41 has written.
package fence

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
)

var (
	// ErrStale: a write with a higher token came before. The writer has lost its lock, so trying
	// again with this token is useless.
	ErrStale = errors.New("stale fencing token")

	// ErrMissing: the write has no fencing token. Zero is none.
	ErrMissing = errors.New("no fencing token")
)

// A Stale is the error of a write that was refused. It matches ErrStale.
type Stale struct {
	Key     string
	Fence   uint64 // the token of the write
	Highest uint64 // the highest token so far
}

func (e *Stale) Error() string {
	return fmt.Sprintf("fence: %s: %v: %d, and %d was seen", quoted(e.Key), ErrStale, e.Fence, e.Highest)
}

// Is reports whether target is ErrStale.
func (e *Stale) Is(target error) bool { return target == ErrStale }

func missing(key string) error { return fmt.Errorf("fence: %s: %w", quoted(key), ErrMissing) }

// quoted returns a key for an error text, and cuts a long one.
func quoted(key string) string {
	if len(key) > 64 {
		return fmt.Sprintf("%s… (%d bytes)", strconv.Quote(key[:64]), len(key))
	}
	return strconv.Quote(key)
}

// A Guard remembers the highest token of each key in memory. The zero Guard is ready for use. It
// is safe for concurrent use.
type Guard struct {
	serial sync.Mutex // held during a write of Do

	mu       sync.Mutex // never held during a write
	highest  map[string]uint64
	inFlight map[string]*writes
}

// writes are the admitted writes of a key that have not finished. All have the same token.
type writes struct {
	fence uint64
	count int
	done  chan struct{} // made by the first writer that waits
}

// Claim returns when no write for key with a lower token is running, and none will. Call it before you
// read outside of Do. Such a read needs synchronization of its own, since a later holder may be writing.
// Claim returns a *Stale, ErrMissing, or the error of ctx if that ends while it waits.
func (g *Guard) Claim(ctx context.Context, key string, fence uint64) error {
	if err := g.enter(ctx, key, fence); err != nil {
		return err
	}
	g.leave(key)
	return nil
}

// Do runs write, unless a write for key with a higher token came before. Only one write runs at a
// time. Read inside write, or after Claim. Do returns the error of write, a *Stale or ErrMissing.
//
// Nested calls of Do on one Guard deadlock, also with different keys. For a write under several keys, use a Guard for
// each key, and always nest them in the same order.
func (g *Guard) Do(key string, fence uint64, write func() error) error {
	if err := g.enter(context.Background(), key, fence); err != nil {
		return err
	}
	defer g.leave(key)
	g.serial.Lock()
	defer g.serial.Unlock()
	return write()
}

// enter admits a write once those with a lower token have finished. It may become stale meanwhile.
func (g *Guard) enter(ctx context.Context, key string, fence uint64) error {
	for {
		older, err := g.tryEnter(key, fence)
		if older == nil {
			return err
		}
		select {
		case <-older:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// tryEnter admits or refuses a write, or returns a channel that closes when it may try again.
func (g *Guard) tryEnter(key string, fence uint64) (older <-chan struct{}, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.record(key, fence); err != nil {
		return nil, err
	}
	switch w := g.inFlight[key]; {
	case w == nil:
		g.inFlight[key] = &writes{fence: fence, count: 1}
	case w.fence == fence:
		w.count++
	default:
		if w.done == nil {
			w.done = make(chan struct{})
		}
		return w.done, nil
	}
	return nil, nil
}

func (g *Guard) leave(key string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	w := g.inFlight[key]
	w.count--
	if w.count > 0 {
		return
	}
	delete(g.inFlight, key)
	if w.done != nil {
		close(w.done)
	}
}

// record refuses a token, or makes it the highest. The caller holds g.mu.
func (g *Guard) record(key string, fence uint64) error {
	if fence == 0 {
		return missing(key)
	}
	if highest := g.highest[key]; fence < highest {
		return &Stale{key, fence, highest}
	}
	if g.highest == nil {
		g.highest = map[string]uint64{}
		g.inFlight = map[string]*writes{}
	}
	g.highest[key] = fence
	return nil
}
