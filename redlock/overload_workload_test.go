package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/lock/defaults"
	"driftlock/redlock"
)

// A workload is what one process asks of its servers. Its times are multiples of the shortest TTL that
// the manual allows for them at their slowest.
type workload struct {
	Servers      []server
	Batch        int // the largest
	RedisBatch   int // unless 0, the servers are Redis: the lock probes them, and this is their least batch
	RenewPercent int // WithRenewInterval, of the shortest TTL; 0: the default
	SideLanes    bool
	Retry        policy
	Groups       []group
}

// A group is callers that start together, each with keys of its own.
type group struct {
	Percent     int   // of the documented capacity, if all held their locks together
	TTLs        []int // of each caller's locks, from the outermost in
	Style       style
	Start       int  // in percent of the shortest TTL
	Refused     bool // first they ask for keys that another client holds
	UnderLeader bool // the callers have the context of one further lock
}

type style int

const (
	holds   style = iota // calls Do, and keeps its locks to the end
	works                // calls Do, works for half a TTL under each lock, and ends
	extends              // calls Extend for its innermost lock after each third of the TTL
	hammers              // calls Extend for it all the time
)

type policy int

const (
	byDefault policy = iota
	once             // NoRetry; the caller itself tries again
	standby          // polls rarely
)

// A trial is one run of a workload.
type trial struct {
	workload
	*redlock.DistributedLock
	unit       time.Duration // the shortest TTL
	longest    time.Duration // TTL
	perRequest time.Duration // of the slowest server that a quorum needs
	ctx        context.Context
	fail       context.CancelCauseFunc // ends the run
	callers    sync.WaitGroup
	pending    atomic.Int64 // callers that have not got all their locks
	releasing  atomic.Int64
	nodes      fakeNodes
	troubled   atomic.Pointer[time.Time] // until then calls may fail; nil: no server has given a reason
}

var (
	errTrialOver   = errors.New("the trial is over")
	errSlowRelease = errors.New("a slow release")
)

// run returns the first violation of these invariants:
//
//   - No lock is lost.
//   - No batch outlasts the node timeout, except one after each time that its server has become slower.
//   - No call reports an outage, except soon after such a batch or an error reply.
//   - A release takes a few batches, besides its share of the time for the releases before it.
//   - If the locks that are held to the end need at most 80 % of the capacity, every caller gets its locks.
func (w workload) run(t *testing.T) (violation error) {
	inBubble(t, func(t *testing.T) {
		r := w.newTrial(t)
		standing := 0
		for i, g := range w.Groups {
			r.start(fmt.Sprint(i), g)
			if g.Style != works {
				standing += g.Percent
			}
		}
		if standing <= 80 {
			r.awaitCallers(20 * r.longest)
		} else {
			r.sleep(r.ctx, r.longest)
		}
		r.sleep(r.ctx, r.longest)
		r.fail(errTrialOver)
		r.callers.Wait()
		if violation = context.Cause(r.ctx); violation == errTrialOver {
			violation = nil
		}
	})
	return violation
}

// unitAndSpeed returns the shortest TTL, and the time for a request on the slowest server that a quorum needs.
func (w workload) unitAndSpeed() (unit, perRequest time.Duration) {
	ofQuorum := func(measure func(server) time.Duration) time.Duration {
		var all []time.Duration
		for _, s := range w.Servers {
			all = append(all, measure(s))
		}
		return slices.Sorted(slices.Values(all))[len(all)/2]
	}
	unit = 200 * ofQuorum(server.roundTrip)
	return unit, ofQuorum(func(s server) time.Duration { return s.perRequest(w.Batch, unit) })
}

func (w workload) newTrial(t *testing.T) *trial {
	r := &trial{workload: w}
	r.unit, r.perRequest = w.unitAndSpeed()
	for _, g := range w.Groups {
		r.longest = max(r.longest, r.unit*time.Duration(slices.Max(g.TTLs)))
	}
	options := []redlock.Option{map[policy]redlock.Option{
		once: redlock.WithRetry(redlock.NoRetry()), standby: redlock.WithRetry(redlock.Between(r.unit*7/10, r.unit)),
	}[w.Retry]}
	if w.RenewPercent > 0 {
		options = append(options, redlock.WithRenewInterval(r.unit*time.Duration(w.RenewPercent)/100))
	}
	if w.SideLanes {
		options = append(options, redlock.WithSideLanes())
	}
	r.ctx, r.fail = context.WithCancelCause(t.Context())
	var nodes []redlock.Node
	r.nodes = newFakeNodes(len(w.Servers))
	for i, s := range w.Servers {
		n := newPacedNode(r.nodes[i], s)
		n.sent = r.batchChecker(s)
		if w.RedisBatch > 0 {
			nodes = append(nodes, redlock.AsRedis(n, s.roundTrip()))
		} else {
			nodes = append(nodes, n)
		}
	}
	r.DistributedLock = lockOver(t, nodes, options...)
	r.LimitBatches(w.leastBatch(), w.Batch)
	return r
}

func (w workload) leastBatch() int { return max(1, w.RedisBatch) }

// batchChecker returns the check for the batches of one server.
func (r *trial) batchChecker(s server) func(pacedBatch) {
	shortest, longest := defaults.NodeTimeout(r.unit), defaults.NodeTimeout(max(r.longest, 3*r.unit))
	surprised := false // the server has become slower, and no batch has shown that yet
	return func(b pacedBatch) {
		surprised = surprised || b.slower
		if b.failed || surprised && b.took > shortest {
			r.troubled.Store(new(time.Now().Add(b.took + 2*longest)))
		}
		if b.took <= longest || s.roundTrip() > shortest/10 { // a minority may be slower than the manual allows
			return
		}
		if !surprised {
			r.fail(fmt.Errorf("a batch of %d took %v, and its server has not become slower", b.size, b.took))
		}
		surprised = false
	}
}

// excuses reports whether a server has given a call that began then a reason for that error.
func (r *trial) excuses(err error, began time.Time) bool {
	until := r.troubled.Load()
	if until == nil || err == nil || errors.Is(err, redlock.ErrLockLost) {
		return false
	}
	return began.Before(*until) || errors.Is(err, redlock.ErrLockAlreadyHeld) // by the late SET of an abandoned batch
}

func (r *trial) awaitCallers(patience time.Duration) {
	for end := time.Now().Add(patience); r.pending.Load() > 0 && r.sleep(r.ctx, r.unit/4); {
		if time.Now().After(end) {
			r.fail(fmt.Errorf("after %v, %d callers still wait for free keys", patience, r.pending.Load()))
		}
	}
}

// sleep reports whether d has passed before ctx ended.
func (*trial) sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 { // under the race detector, Go can crash in a bubble when a select finds a timer already due
		return ctx.Err() == nil
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// start starts the callers of a group.
func (r *trial) start(name string, g group) {
	var share float64 // of the capacity, for one caller
	for _, ttl := range g.TTLs {
		share += float64(r.perRequest) / float64(time.Duration(ttl)*r.unit/3)
	}
	if g.Style == hammers { // its validity has to cover the wait for two extends
		share *= 2
	}
	n := max(1, int(float64(g.Percent)/100/share))
	r.pending.Add(int64(n))
	all := func(ctx context.Context) {
		if g.Refused {
			r.askInVain(ctx, name, n)
		}
		crowd(n, func(key string) { r.call(ctx, name+"/"+key, g.Style, g.TTLs) })
	}
	r.callers.Go(func() {
		r.sleep(r.ctx, r.unit*time.Duration(g.Start)/100)
		if g.UnderLeader {
			r.do(r.ctx, "leader of "+name, 3*r.unit, all)
		} else {
			all(r.ctx)
		}
	})
}

// askInVain has n callers ask for keys that another client holds.
func (r *trial) askInVain(ctx context.Context, name string, n int) {
	crowd(n, func(key string) {
		key = name + "/taken/" + key
		r.nodes.set(func(n *fakeNode) { n.keys[key] = fakeKey{"somebody else", time.Now().Add(24 * time.Hour)} })
		began := time.Now()
		_, err := r.TryAcquire(ctx, key, r.unit)
		if !errors.Is(err, redlock.ErrLockAlreadyHeld) && !errors.Is(err, redlock.ErrOverloaded) && !r.excuses(err, began) {
			r.fail(fmt.Errorf("a call for a key that is taken: %w", err))
		}
	})
}

// call takes the locks of one caller.
func (r *trial) call(ctx context.Context, key string, s style, ttls []int) {
	ttl, innermost := r.unit*time.Duration(ttls[0]), len(ttls) == 1
	if innermost && (s == extends || s == hammers) {
		r.extendByHand(ctx, key, ttl, map[style]time.Duration{extends: ttl / 3}[s])
		return
	}
	r.do(ctx, key, ttl, func(ctx context.Context) {
		if s == works {
			r.sleep(ctx, ttl/2)
		}
		if !innermost {
			r.call(ctx, key+"/inner", s, ttls[1:])
		} else if r.pending.Add(-1); s == holds {
			<-ctx.Done()
		}
	})
}

func (r *trial) do(ctx context.Context, key string, ttl time.Duration, work func(context.Context)) {
	r.check(redlock.Do(ctx, r, key, ttl, func(ctx context.Context, _ redlock.Token) error {
		stop := context.AfterFunc(ctx, func() { r.check(context.Cause(ctx)) })
		defer stop()
		work(ctx)
		return nil
	}))
}

func (r *trial) extendByHand(ctx context.Context, key string, ttl, interval time.Duration) {
	token, err := r.Acquire(ctx, key, ttl)
	if r.check(err); err != nil {
		return
	}
	r.pending.Add(-1)
	for r.sleep(ctx, interval) && ctx.Err() == nil {
		r.check(r.extend(ctx, key, token, ttl))
	}
	r.check(r.Release(ctx, key, token))
}

// extend tries again after an error that is excused, and until the deadline after ErrOverloaded.
func (r *trial) extend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) error {
	for {
		began := time.Now()
		err := r.Extend(ctx, key, token, ttl)
		if again := errors.Is(err, redlock.ErrOverloaded) || r.excuses(err, began); !again || !r.sleep(ctx, r.unit/200) {
			return err
		}
	}
}

// check ends the run if a call has failed. After the end of the run, errors have no effect.
func (r *trial) check(err error) {
	if err != nil {
		r.fail(err)
	}
}

// Acquire tries again after an error that is excused, and after ErrOverloaded if the retry policy gives up.
func (r *trial) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	for {
		began := time.Now()
		token, err := r.DistributedLock.Acquire(ctx, key, ttl)
		again := r.Retry == once && errors.Is(err, redlock.ErrOverloaded) || r.excuses(err, began) && r.sleep(ctx, r.unit/200)
		if !again || ctx.Err() != nil {
			return token, err
		}
	}
}

// Release checks that it is prompt. It also waits a node timeout for a slow minority.
func (r *trial) Release(ctx context.Context, key string, token redlock.Token) error {
	began, deadline, ahead := time.Now(), token.ValidUntil(), r.releasing.Add(1)
	defer r.releasing.Add(-1)
	err := r.DistributedLock.Release(ctx, key, token)
	// One of several servers may have missed the key by an error. Then the release needs even the slowest.
	if until := r.troubled.Load(); until != nil && (began.Before(*until) || len(r.Servers) > 1) && !errors.Is(err, redlock.ErrLockLost) {
		return err
	}
	twoBatches := min(2*time.Duration(r.Batch)*r.perRequest, r.longest/10) // they are sized for the TTLs in use
	prompt := 6*time.Duration(ahead)*r.perRequest + max(r.unit/10, twoBatches, 3*time.Duration(r.leastBatch())*r.perRequest)
	if len(r.Servers) > 1 {
		prompt += 500 * ms
	}
	silent := func(s server) bool { return max(s.batchTime(r.unit), s.timeFor(r.leastBatch())) >= r.unit/20 } // for a node timeout
	expired := !time.Now().Before(deadline)                                                                   // its keys may have, while it waited
	if !errors.Is(err, redlock.ErrReleaseUnknown) || !expired && !slices.ContainsFunc(r.Servers, silent) {
		r.check(err)
	}
	if took := time.Since(began); took > prompt {
		r.fail(fmt.Errorf("%w: behind %d others it took %v, more than %v", errSlowRelease, ahead-1, took, prompt))
	}
	return err
}
