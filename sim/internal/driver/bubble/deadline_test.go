package bubble_test

import (
	"context"
	"errors"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simredis"
)

// TestContextEndsBeforeRead: a read has the deadline of a context, as with go-redis' ContextTimeoutEnabled. Whether the
// client then retries depends on the context, so that must have ended in every run.
func TestContextEndsBeforeRead(t *testing.T) {
	machines.Exclude(t)
	var inOrder atomic.Int64
	read := func(ctx context.Context, p *sim.Process, server string) {
		conn, err := simredis.Dialer(p, server)(ctx, "tcp", "")
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		deadline, _ := ctx.Deadline()
		conn.SetReadDeadline(deadline)
		_, err = conn.Read(make([]byte, 1))
		hasEnded := ctx.Err() != nil
		if hasEnded && errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Equal(deadline) {
			inOrder.Add(1)
		}
	}
	const rounds = 50
	_, err := run(t, func(p *sim.Process) {
		for round := range rounds {
			ctx, cancel := context.WithTimeout(p.Context(), 100*time.Millisecond)
			for range round % 2 * 2000 { // the cancellation of so long a chain has a deep stack
				derived, stop := context.WithCancel(ctx)
				defer stop()
				ctx = derived
			}
			var reads sync.WaitGroup
			for _, server := range p.Nodes() {
				reads.Go(func() { read(ctx, p, server) })
			}
			reads.Wait()
			cancel()
		}
	})
	if want := int64(rounds * 2 * 3); err != nil || inOrder.Load() != want {
		t.Errorf("%d of %d reads timed out at the deadline and after their context; error: %v", inOrder.Load(), want, err)
	}
}

// TestReadTimesOutUnderMutex: a watchdog holds a mutex while it waits for a reply, until the lease ends. The holder wakes at
// that instant and wants the mutex. No time needs to pass while it waits, so the run must not hang.
func TestReadTimesOutUnderMutex(t *testing.T) {
	_, err := run(t, func(p *sim.Process) {
		conn, err := simredis.Dialer(p, "A")(p.Context(), "tcp", "")
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		lease, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		deadline, _ := lease.Deadline()
		conn.SetReadDeadline(deadline)

		var mu sync.Mutex
		var renewalErr error
		go func() {
			mu.Lock()
			defer mu.Unlock()
			_, renewalErr = conn.Read(make([]byte, 1))
		}()
		<-lease.Done()
		mu.Lock()
		defer mu.Unlock()
		if !errors.Is(renewalErr, os.ErrDeadlineExceeded) {
			t.Errorf("the read returned %v, want a timeout", renewalErr)
		}
	})
	if err != nil {
		t.Error(err)
	}
}

// TestReadTimesOutBesideSpin: a loop that collects answers selects on a context that has ended, and so spins until the
// read with the same deadline has returned.
func TestReadTimesOutBesideSpin(t *testing.T) {
	_, err := run(t, func(p *sim.Process) {
		conn, err := simredis.Dialer(p, "A")(p.Context(), "tcp", "")
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		ctx, cancel := context.WithTimeout(p.Context(), time.Second)
		defer cancel()
		deadline, _ := ctx.Deadline()
		conn.SetReadDeadline(deadline)

		answer := make(chan error)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			answer <- err
		}()
		for err == nil {
			select {
			case err = <-answer:
			case <-ctx.Done():
				runtime.Gosched()
			}
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the read returned %v, want a timeout", err)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
