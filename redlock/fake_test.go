package redlock_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/redlock"
)

const ms = time.Millisecond

// inBubble runs f in a synctest bubble: time passes as soon as every goroutine waits. So a test
// takes no real time, and can demand exact times.
func inBubble(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, f)
}

// A fakeNode is a server in memory. The fields from delay on say what is wrong with it.
type fakeNode struct {
	name string

	mu     sync.Mutex // guards the rest
	keys   map[string]fakeKey
	fences map[string]uint64
	jitter rand.PCG // of a pacedNode
	log    []string // the requests that it got, such as "acquire k"

	delay  time.Duration  // from a request to its reply; it executes the request halfway
	mute   bool           // it executes requests, but its replies are lost
	err    error          // it answers every request with this error
	status redlock.Status // it answers every request with this, and does nothing
}

type fakeKey struct {
	owner   string
	expires time.Time
}

var errDown = errors.New("connection refused")

func down(n *fakeNode)    { n.err = errDown }
func mute(n *fakeNode)    { n.mute = true }
func hang(n *fakeNode)    { n.delay, n.err = time.Minute, redlock.ErrNoAnswer }
func healthy(n *fakeNode) { n.delay, n.mute, n.err, n.status = 0, false, nil, 0 }
func flushed(n *fakeNode) { clear(n.keys) }

// taken gives k to somebody else.
func taken(n *fakeNode) { n.keys["k"] = fakeKey{"somebody else", time.Now().Add(24 * time.Hour)} }

func slow(d time.Duration) func(*fakeNode) { return func(n *fakeNode) { n.delay = d } }

func (n *fakeNode) Name() string { return n.name }

func (n *fakeNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	n.mu.Lock()
	delay := n.delay
	n.mu.Unlock()
	time.Sleep(delay / 2)
	n.mu.Lock()
	for i, r := range reqs {
		n.log = append(n.log, fmt.Sprint(r.Op, " ", r.Key))
		switch {
		case n.err != nil:
			replies[i].Err = n.err
		case n.status != 0:
			replies[i].Status = n.status
		default:
			replies[i] = n.execute(r)
		}
		if n.mute {
			replies[i] = redlock.Reply{Err: redlock.ErrNoAnswer}
		}
	}
	n.mu.Unlock()
	time.Sleep(delay - delay/2)
}

func (n *fakeNode) execute(r *redlock.Request) redlock.Reply {
	k, expires := n.keys[r.Key], time.Now().Add(r.TTL)
	held := time.Now().Before(k.expires)
	status := redlock.Done
	switch {
	case held && k.owner != r.Owner:
		status = redlock.Others
	case !held && (r.Op != redlock.OpAcquire || r.Fence > 0 && r.Fence <= n.fences[r.Key]):
		status = redlock.Gone
	case r.Op == redlock.OpRelease:
		delete(n.keys, r.Key)
	case expires.After(k.expires):
		n.keys[r.Key] = fakeKey{r.Owner, expires}
		n.fences[r.Key] = max(n.fences[r.Key], r.Fence)
	}
	return redlock.Reply{Status: status, Fence: n.fences[r.Key]}
}

type fakeNodes []*fakeNode

// newLock returns a lock over n nodes in memory. It must be called in a bubble.
func newLock(t testing.TB, n int, opts ...redlock.Option) (*redlock.DistributedLock, fakeNodes) {
	t.Helper()
	fakes := newFakeNodes(n)
	return fakes.lock(t, opts...), fakes
}

func newFakeNodes(n int) (fakes fakeNodes) {
	for i := range n {
		fakes = append(fakes, &fakeNode{name: fmt.Sprint("node", i), keys: map[string]fakeKey{}, fences: map[string]uint64{}})
	}
	return fakes
}

func (f fakeNodes) lock(t testing.TB, opts ...redlock.Option) *redlock.DistributedLock {
	t.Helper()
	var nodes []redlock.Node
	for _, n := range f {
		nodes = append(nodes, n)
	}
	return lockOver(t, nodes, opts...)
}

func lockOver(t testing.TB, nodes []redlock.Node, opts ...redlock.Option) *redlock.DistributedLock {
	t.Helper()
	l, err := redlock.New(nodes, opts...)
	if err != nil {
		t.Fatal(err)
	}
	l.ShareTimers()
	t.Cleanup(func() {
		l.Close()
		time.Sleep(time.Hour) // a node may still be working
	})
	return l
}

// set changes the nodes with these indices, or all if there are none.
func (f fakeNodes) set(change func(*fakeNode), which ...int) {
	for i, n := range f {
		if len(which) == 0 || slices.Contains(which, i) {
			n.mu.Lock()
			change(n)
			n.mu.Unlock()
		}
	}
}

// holding returns how many nodes have a key that is not somebody else's.
func (f fakeNodes) holding() (nodes int) {
	f.set(func(n *fakeNode) {
		for _, k := range n.keys {
			if k.owner != "somebody else" && time.Now().Before(k.expires) {
				nodes++
			}
		}
	})
	return nodes
}

// count returns how often the nodes got a request, such as "release k".
func (f fakeNodes) count(request string) (times int) {
	f.set(func(n *fakeNode) {
		for _, r := range n.log {
			if r == request {
				times++
			}
		}
	})
	return times
}

// acquire acquires the lock on k, on all nodes that answer at once.
func acquire(t testing.TB, l redlock.Locker, ttl time.Duration) redlock.Token {
	t.Helper()
	token, err := l.TryAcquire(t.Context(), "k", ttl)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return token
}

var classes = []error{redlock.ErrLockAlreadyHeld, redlock.ErrValidityExpired, redlock.ErrNoQuorum, redlock.ErrLockExpired, redlock.ErrLockNotHeld,
	redlock.ErrReleaseUnknown, redlock.ErrMaxHold, redlock.ErrClosed, redlock.ErrBadArgument, redlock.ErrOverloaded}

// wantError fails the test unless err matches all of want, and no other error of package
// redlock. Without want, err must be nil.
func wantError(t testing.TB, err error, want ...error) {
	t.Helper()
	ok := (err == nil) == (len(want) == 0)
	for _, w := range want {
		ok = ok && errors.Is(err, w)
	}
	for _, c := range classes {
		ok = ok && errors.Is(err, c) == slices.Contains(want, c)
	}
	if !ok {
		t.Errorf("error %q, want %q", err, want)
	}
}
