package simlock

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// A callback is one call of Client.Do, which the workloads use as they use a Lease.
type callback struct {
	cancel  context.CancelFunc // ends the context of Do
	grace   time.Duration      // how long Do has for its release before that
	granted chan context.Context
	isTaken atomic.Bool // work has been called

	released chan struct{} // lets work return
	returned chan struct{} // Do has returned err
	err      error
}

// acquireByCallback calls Do, and returns when that calls its work. The context limits only the wait.
func (c *client) acquireByCallback(wait context.Context) (Lease, error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(wait))
	if wait.Err() != nil {
		cancel()
	}
	stop := context.AfterFunc(wait, cancel)
	defer stop()
	call := &callback{
		cancel: cancel, grace: c.lock.duration(promptly),
		granted: make(chan context.Context), released: make(chan struct{}), returned: make(chan struct{}),
	}
	go func() {
		defer close(call.returned)
		call.err = c.adapter.Do(ctx, call.work)
	}()
	select {
	case held := <-call.granted:
		if stop() {
			return Lease{Release: call.release, Lost: held.Done()}, nil
		}
		return Lease{}, errors.Join(wait.Err(), call.release(wait))
	case <-call.returned:
		cancel()
		return Lease{}, cmp.Or(call.err, errors.New("Client.Do has returned nil without calling its work"))
	}
}

// work returns at once if an election calls it for a second term.
func (call *callback) work(held context.Context) {
	if call.isTaken.Swap(true) {
		return
	}
	select {
	case call.granted <- held:
		<-call.released
	case <-call.returned:
	}
}

func (call *callback) release(context.Context) error {
	defer call.cancel()
	close(call.released)
	timer := time.AfterFunc(call.grace, call.cancel)
	<-call.returned
	if !timer.Stop() && errors.Is(call.err, context.Canceled) {
		return nil
	}
	return call.err
}
