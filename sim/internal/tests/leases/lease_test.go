package leases

import (
	"context"
	"sync"
	"time"

	"driftlock/sim"
)

// This file has the code of a holder, whatever keeps its lease.

// A keeper has leases somewhere. Each method makes one or more requests.
type keeper interface {
	// take and renew start the lease with their first request. With wait, take may block until the lease is free.
	take(ctx context.Context, name, owner string, ttl time.Duration, wait bool) bool
	renew(ctx context.Context, name, owner string, ttl time.Duration) bool
	release(ctx context.Context, name, owner string)

	// chat makes one request that has nothing to do with a lease.
	chat(ctx context.Context, topic string) bool
}

// A style is a way to work under a lease.
type style string

const (
	untilDeadline style = "until the deadline"
	sleepsItOut   style = "sleeps for the time that is left"
	polls         style = "looks at the clock between steps"
	pollsContext  style = "looks at its context between steps"
	shortBounded  style = "short, with the context of the lease"
	shortChecked  style = "short, if enough time is left"
	inSlots       style = "divides its rows among the slots that are left"
	writes        style = "reads, and writes if time is left"
	doesJob       style = "does a job of a fixed length, and renews until that is done"
)

const (
	shortWork = 300 * time.Millisecond
	pollEvery = 40 * time.Millisecond
	retryIn   = 2900 * time.Millisecond
)

// A lease is a way to hold one.
type lease struct {
	Name           string
	TTL, Allowance time.Duration
	Work           style
	Before, After  bool          // a request comes before the one that starts it, or after
	Waits          bool          // the grant blocks while the lease is taken
	Timeout        time.Duration // of each request; 0: none
	FromReply      bool          // the holder counts from the reply, and allows for Timeout
	RenewTo        time.Duration // 0: it is not renewed
	RenewAllowance time.Duration
	IgnoresFailure bool // a renewal that fails moves the deadline too

	Job       time.Duration // how long the work lasts, if it is a job
	Heartbeat bool          // the job has no watchdog: it renews one Timeout before its deadline, and stops at the first error
	Ignores   time.Duration // the job makes requests, which wait this long for a reply whatever the deadline; 0: none

	Begins, Prepares time.Duration // sleeps before its first request, and between the grant and the work
	FirstPrepares    time.Duration // the first holder of a run sleeps right after its grant
	Ticks            time.Duration // the work begins at a tick of a ticker with this period, which runs from the start; 0: at once

	Schedule      time.Duration // it asks only when its wall clock shows a multiple of this; 0: at once
	PollsSchedule time.Duration // how often it looks whether that time has come; 0: it sets a timer
}

// validity returns for how long the holder trusts a lease.
func (l lease) validity(ttl, allowance time.Duration) time.Duration {
	if l.FromReply {
		return ttl - allowance - l.Timeout
	}
	return ttl - allowance
}

// margin is the arithmetic: the keeper's clock is fast, and the holder's slow. A holder that counts from the reply has
// allowed for just as much as that can be late. What it has waited before the lease starts adds to the margin.
func (l lease) margin(slow, fast float64, waited time.Duration) time.Duration {
	of := func(ttl, allowance time.Duration) time.Duration {
		works := ttl - allowance + l.Ignores
		if l.Work == polls || l.Work == pollsContext {
			works += pollEvery
		}
		return time.Duration(float64(ttl)/fast - float64(works)/slow)
	}
	granted := of(l.TTL, l.Allowance)
	if l.Waits {
		granted += time.Duration(float64(waited) / fast)
	}
	prepares := time.Duration(float64(l.Prepares) / fast) // the rival does so too
	if l.RenewTo == 0 {
		return granted + prepares
	}
	return min(granted, of(l.RenewTo, l.RenewAllowance)) + prepares
}

// within makes a request with the timeout.
func (l lease) within(ctx context.Context, request func(context.Context) bool) bool {
	if l.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.Timeout)
		defer cancel()
	}
	return request(ctx)
}

// ask makes the requests that start a lease, and returns its deadline.
func (l lease) ask(ctx context.Context, validity time.Duration, request func(context.Context) bool) (time.Time, bool) {
	began := time.Now()
	ok := l.within(ctx, request)
	if l.FromReply {
		began = time.Now()
	}
	return began.Add(validity), ok
}

// run gets the lease once, and works.
func (l lease) run(p *sim.Process, k keeper) {
	ctx, owner := p.Context(), p.Name()
	var ticker *time.Ticker
	if l.Ticks > 0 {
		ticker = time.NewTicker(l.Ticks)
		defer ticker.Stop()
	}
	if l.Begins > 0 {
		sleep(ctx, l.Begins)
	}
	for ; ctx.Err() == nil; sleep(ctx, retryIn) {
		if l.Schedule > 0 && !l.awaitSchedule(ctx) {
			return
		}
		if l.Before && !l.within(ctx, func(ctx context.Context) bool { return k.chat(ctx, "before") }) {
			continue
		}
		take := func(ctx context.Context) bool { return k.take(ctx, l.Name, owner, l.TTL, l.Waits) }
		deadline, ok := l.ask(ctx, l.validity(l.TTL, l.Allowance), take)
		if ok && l.FirstPrepares > 0 && isFirst(p) {
			sleep(ctx, l.FirstPrepares)
		}
		if !ok || l.After && !l.within(ctx, func(ctx context.Context) bool { return k.chat(ctx, "after") }) {
			continue
		}
		if l.Prepares > 0 {
			sleep(ctx, l.Prepares)
		}
		awaitTick(ticker)
		if time.Now().Before(deadline) {
			if l.Work == doesJob {
				l.holdForJob(p, k, deadline)
			} else {
				l.hold(p, k, deadline)
			}
			return
		}
	}
}

// awaitSchedule sleeps until the job is next due. It returns false if ctx ends first.
func (l lease) awaitSchedule(ctx context.Context) bool {
	due := time.Now().Truncate(l.Schedule).Add(l.Schedule)
	if l.PollsSchedule == 0 {
		return sleep(ctx, time.Until(due))
	}
	for time.Now().Before(due) && sleep(ctx, l.PollsSchedule) {
	}
	return ctx.Err() == nil
}

// isFirst reports whether p is the first process of its run to ask.
func isFirst(p *sim.Process) bool {
	return p.Shared("first", func() any { return p.Name() }) == p.Name()
}

// A term is a deadline that a renewal moves.
type term struct {
	sync.Mutex
	deadline time.Time
}

func (t *term) left() time.Duration {
	t.Lock()
	defer t.Unlock()
	return time.Until(t.deadline)
}

func (l lease) hold(p *sim.Process, k keeper, deadline time.Time) {
	held, lose := context.WithCancel(p.Context())
	t := &term{deadline: deadline}
	watchdog := time.AfterFunc(t.left(), lose)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		renew := func(ctx context.Context) bool { return k.renew(ctx, l.Name, p.Name(), l.RenewTo) }
		for n := 0; l.RenewTo > 0 && n < 3 && sleep(held, l.TTL/4); n++ {
			deadline, ok := l.ask(held, l.validity(l.RenewTo, l.RenewAllowance), renew)
			if (ok || l.IgnoresFailure) && watchdog.Stop() {
				t.Lock()
				t.deadline = deadline
				t.Unlock()
				watchdog.Reset(t.left())
			}
		}
	})
	l.work(p, held, t)
	watchdog.Stop()
	lose()
	renewing.Wait()
	ctx, cancel := context.WithTimeout(p.Context(), time.Second)
	defer cancel()
	k.release(ctx, l.Name, p.Name())
}

func (l lease) work(p *sim.Process, held context.Context, t *term) {
	switch left := t.left(); l.Work {
	case untilDeadline:
		defer p.Critical(l.Name)()
		<-held.Done()
	case sleepsItOut:
		defer p.Critical(l.Name)()
		sleep(p.Context(), left)
	case polls:
		defer p.Critical(l.Name)()
		for t.left() > 0 && sleep(p.Context(), pollEvery) {
		}
	case pollsContext:
		defer p.Critical(l.Name)()
		for held.Err() == nil && sleep(p.Context(), pollEvery) {
		}
	case shortBounded:
		defer p.Critical(l.Name)()
		sleep(held, shortWork)
	case shortChecked:
		if left > shortWork {
			defer p.Critical(l.Name)()
			sleep(p.Context(), shortWork)
		}
	case inSlots:
		p.Logf("%d rows in each slot", 5000/(left/(10*time.Millisecond)))
		defer p.Critical(l.Name)()
		sleep(held, shortWork)
	case writes:
		data := p.Resource(l.Name)
		if data.Read(p.Context()) == nil && sleep(p.Context(), shortWork) && t.left() > 0 {
			_ = data.Write(p.Context()) // the run may be over
		}
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
