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

	"driftlock/redlock"
)

// A workload is what one process asks of healthy servers. Its times are multiples of the shortest TTL that
// the manual allows for them.
type workload struct {
	Servers      []server
	Batch        int // the largest
	RenewPercent int // WithRenewInterval, of the shortest TTL; 0: the default
	Retry        policy
	Groups       []group
}

// A server needs Latency for a batch, and Each for every request in it. A batch is faster by a random part
// of JitterPercent of Latency.
type server struct {
	Latency, Each time.Duration
	JitterPercent int
}

func (s server) roundTrip() time.Duration { return s.Latency + s.Each }

// batchTime returns how long a batch may take if the shortest TTL is ttl.
func (s server) batchTime(ttl time.Duration) time.Duration { return max(ttl/20*2/5, 2*s.roundTrip()) }

// perRequest returns the time for one request in a full batch.
func (s server) perRequest(batch int, ttl time.Duration) time.Duration {
	n := time.Duration(batch)
	if s.Each > 0 {
		n = min(n, (s.batchTime(ttl)-s.Latency)/s.Each)
	}
	return s.Latency/n + s.Each
}

// A group is callers that start together, each with keys of its own.
type group struct {
	Percent     int   // of the documented capacity, if all held their locks together
	TTLs        []int // of each caller's locks, from the outermost in
	Style       style
	Start       int  // in percent of the shortest TTL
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

// A pacedNode is a fakeNode with the speed of a server.
type pacedNode struct {
	*fakeNode
	server
}

func (n pacedNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	n.mu.Lock()
	saved := n.Latency / 100 * time.Duration(n.jitter.Uint64()%uint64(n.JitterPercent+1))
	n.mu.Unlock()
	took := n.Latency - saved + time.Duration(len(reqs))*n.Each
	time.Sleep(took / 2)
	n.mu.Lock()
	for i, r := range reqs {
		if replies[i] = (redlock.Reply{Err: n.err}); n.err == nil {
			replies[i] = n.execute(r)
		}
	}
	n.mu.Unlock()
	time.Sleep(took - took/2)
}

// pacedLock returns a lock over such servers. It must be called in a bubble.
func pacedLock(t testing.TB, servers []server, opts ...redlock.Option) (*redlock.DistributedLock, fakeNodes) {
	fakes := newFakeNodes(len(servers))
	var nodes []redlock.Node
	for i, s := range servers {
		nodes = append(nodes, pacedNode{fakes[i], s})
	}
	return lockOver(t, nodes, opts...), fakes
}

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
}

var errTrialOver = errors.New("the trial is over")

// run returns the first violation of these invariants:
//
//   - No lock is lost, and no call reports an outage.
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

func (w workload) newTrial(t *testing.T) *trial {
	ofQuorum := func(measure func(server) time.Duration) time.Duration {
		var all []time.Duration
		for _, s := range w.Servers {
			all = append(all, measure(s))
		}
		return slices.Sorted(slices.Values(all))[len(all)/2]
	}
	r := &trial{workload: w, unit: 200 * ofQuorum(server.roundTrip)}
	for _, g := range w.Groups {
		r.longest = max(r.longest, r.unit*time.Duration(slices.Max(g.TTLs)))
	}
	r.perRequest = ofQuorum(func(s server) time.Duration { return s.perRequest(w.Batch, r.unit) })
	options := []redlock.Option{map[policy]redlock.Option{
		once: redlock.WithRetry(redlock.NoRetry()), standby: redlock.WithRetry(redlock.Between(r.unit*7/10, r.unit)),
	}[w.Retry]}
	if w.RenewPercent > 0 {
		options = append(options, redlock.WithRenewInterval(r.unit*time.Duration(w.RenewPercent)/100))
	}
	r.DistributedLock, _ = pacedLock(t, w.Servers, options...)
	r.LimitBatches(1, w.Batch)
	r.ctx, r.fail = context.WithCancelCause(t.Context())
	return r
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
		r.check(r.Extend(ctx, key, token, ttl))
	}
	r.check(r.Release(ctx, key, token))
}

// check ends the run if a call has failed. After the end of the run, errors have no effect.
func (r *trial) check(err error) {
	if err != nil {
		r.fail(err)
	}
}

// Acquire tries again after ErrOverloaded, if the retry policy gives up.
func (r *trial) Acquire(ctx context.Context, key string, ttl time.Duration) (redlock.Token, error) {
	for {
		token, err := r.DistributedLock.Acquire(ctx, key, ttl)
		if r.Retry != once || !errors.Is(err, redlock.ErrOverloaded) || ctx.Err() != nil {
			return token, err
		}
	}
}

// Release checks that it is prompt. It also waits a node timeout for a slow minority.
func (r *trial) Release(ctx context.Context, key string, token redlock.Token) error {
	began, ahead := time.Now(), r.releasing.Add(1)
	defer r.releasing.Add(-1)
	err := r.DistributedLock.Release(ctx, key, token)
	twoBatches := min(2*time.Duration(r.Batch)*r.perRequest, r.longest/10) // they are sized for the TTLs in use
	prompt := 6*time.Duration(ahead)*r.perRequest + max(r.unit/10, twoBatches)
	if len(r.Servers) > 1 {
		prompt += 500 * ms
	}
	silent := func(s server) bool { return s.batchTime(r.unit) >= r.unit/20 } // for a node timeout
	if !errors.Is(err, redlock.ErrReleaseUnknown) || !slices.ContainsFunc(r.Servers, silent) {
		r.check(err)
	}
	if took := time.Since(began); took > prompt {
		r.fail(fmt.Errorf("a release behind %d others took %v, more than %v", ahead-1, took, prompt))
	}
	return err
}
