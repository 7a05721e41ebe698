package locktest

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/redlock"
)

// Node tests what one node answers to every request of a lock, alone and in batches. Open returns
// an empty node. It is called for each part of the test, and may return the same node each time.
func Node(t *testing.T, open func(t testing.TB) redlock.Node) {
	t.Helper()
	for _, part := range []struct {
		name string
		test func(t *testing.T, n redlock.Node)
	}{
		{"answers", answers},
		{"batch", batch},
		{"expiry", expiry},
		{"extend", extension},
		{"fencing", fencing},
		{"odd keys", oddKeys},
		{"one winner", oneWinner},
	} {
		t.Run(part.name, func(t *testing.T) {
			t.Parallel()
			part.test(t, open(t))
		})
	}
}

// A step is a request and the reply that it must get.
type step struct {
	request string // see function request
	fence   uint64
	want    redlock.Status
	highest uint64 // the fencing token in the reply; it does not matter if the request has none
}

// run sends the request of s about key.
func (s step) run(t *testing.T, i int, n redlock.Node, key string) {
	t.Helper()
	r := do(n, request(key, s.request, long, s.fence))[0]
	wrongFence := s.fence > 0 && r.Fence != s.highest
	// Without a fencing token a node may answer Others for Ours. Redis would need a second command.
	mayDiffer := s.fence == 0 && s.want == redlock.Ours && r.Status == redlock.Others
	if r.Err != nil || r.Status != s.want && !mayDiffer || wrongFence {
		t.Errorf("step %d, %s with number %d: %s, number %d; want %s, number %d", i, s.request, s.fence, status(r), r.Fence, s.want, s.highest)
	}
}

func answers(t *testing.T, n redlock.Node) {
	if n.Name() == "" {
		t.Error("the node has no name")
	}
	for i, s := range plain {
		s.run(t, i, n, "alone")
	}
}

var plain = []step{
	{"-a", 0, redlock.Gone, 0},
	{"~a", 0, redlock.Gone, 0},
	{"+a", 0, redlock.Done, 0},
	{"+a", 0, redlock.Ours, 0}, // the request came twice
	{"+b", 0, redlock.Others, 0},
	{"~b", 0, redlock.Others, 0},
	{"-b", 0, redlock.Others, 0},
	{"~a", 0, redlock.Done, 0},
	{"~a", 0, redlock.Done, 0},
	{"-a", 0, redlock.Done, 0},
	{"-a", 0, redlock.Gone, 0},
	{"~a", 0, redlock.Gone, 0},
	{"+b", 0, redlock.Done, 0},
	{"-b", 0, redlock.Done, 0},
}

func fencing(t *testing.T, n redlock.Node) {
	for i, s := range []step{
		{"+a", 7, redlock.Done, 7},
		{"+a", 7, redlock.Ours, 7},
		{"+b", 9, redlock.Others, 7},
		{"-b", 0, redlock.Others, 0},
		{"~a", 0, redlock.Done, 0},
		{"-a", 0, redlock.Done, 0},
		{"-a", 0, redlock.Gone, 0},
		{"~a", 0, redlock.Gone, 0},
		{"+a", 7, redlock.Gone, 7}, // the acquire came again after its release
		{"+b", 7, redlock.Gone, 7}, // the key is free, but the number is not higher
		{"+b", 6, redlock.Gone, 7},
		{"+b", 10, redlock.Done, 10}, // as texts, "10" is less than "7"
		{"-b", 0, redlock.Done, 0},
		{"+c", 1<<53 + 1, redlock.Done, 1<<53 + 1}, // a float64 can't hold this
		{"-c", 0, redlock.Done, 0},
		{"+d", 1 << 53, redlock.Gone, 1<<53 + 1},
		{"+d", math.MaxInt64, redlock.Done, math.MaxInt64},
		{"+e", 0, redlock.Others, 0},
		{"-d", 0, redlock.Done, 0},
		{"+e", 0, redlock.Done, 0}, // a holder without a number
		{"-e", 0, redlock.Done, 0},
		{"+f", math.MaxInt64, redlock.Gone, math.MaxInt64}, // does not change the highest
	} {
		s.run(t, i, n, "numbered")
	}
}

// batch sends what a lane may send at once: acquires by several owners, extends and releases of
// older keys, but never a release together with its own acquire.
func batch(t *testing.T, n redlock.Node) {
	for _, fence := range []uint64{0, 1} {
		held, wanted := fmt.Sprint("held ", fence), fmt.Sprint("wanted ", fence)
		want := func(what string, replies []redlock.Reply, statuses ...redlock.Status) {
			t.Helper()
			for i, r := range replies {
				if r.Status != statuses[i] {
					t.Errorf("%s, number %d, request %d: %s; want %s", what, fence, i, status(r), statuses[i])
				}
			}
		}
		want("acquires", do(n,
			request(held, "+a", long, fence), request("x", "-x", long, 0), request(wanted, "+a", long, fence), request(wanted, "+b", long, fence), request("x", "~x", long, 0)),
			redlock.Done, redlock.Gone, redlock.Done, redlock.Others, redlock.Gone)
		want("extends and releases", do(n,
			request(held, "~b", long, 0), request(held, "~a", long, 0), request(wanted, "~b", long, 0), request(held, "-a", long, 0), request(wanted, "-a", long, 0), request(wanted, "~a", long, 0)),
			redlock.Others, redlock.Done, redlock.Others, redlock.Done, redlock.Done, redlock.Gone)
	}
	var acquires, releases []*redlock.Request
	for i := range 128 { // the largest batch of a lane
		key := fmt.Sprint("many ", i)
		acquires, releases = append(acquires, request(key, "+a", long, uint64(i%2))), append(releases, request(key, "-a", long, 0))
	}
	for i, r := range append(do(n, acquires...), do(n, releases...)...) {
		if r.Status != redlock.Done {
			t.Fatalf("request %d of many keys: %s", i, status(r))
		}
	}
}

// expiry checks that a key lives at least for its TTL, and not much longer.
func expiry(t *testing.T, n redlock.Node) {
	for _, fence := range []uint64{0, 1} {
		key, began := fmt.Sprint("expires ", fence), time.Now()
		if r := do(n, request(key, "+a", short, fence))[0]; r.Status != redlock.Done {
			t.Fatalf("acquire: %s", status(r))
		}
		for {
			asked := time.Since(began)
			r := do(n, request(key, "+b", long, 2*fence))[0]
			if r.Status == redlock.Done {
				break
			}
			if r.Status != redlock.Others || asked > short+time.Second {
				t.Fatalf("acquire by somebody else %v after a TTL of %v began: %s", asked, short, status(r))
			}
			time.Sleep(5 * time.Millisecond)
		}
		if lived := time.Since(began); lived < short {
			t.Fatalf("a key with a TTL of %v expired after %v", short, lived)
		}
		for i, s := range []step{{"~a", 0, redlock.Others, 0}, {"-a", 0, redlock.Others, 0}, {"-b", 0, redlock.Done, 0}} {
			s.run(t, i, n, key)
		}
		do(n, request(key, "+c", time.Millisecond, 3*fence))
		time.Sleep(50 * time.Millisecond)
		for i, s := range []step{{"~c", 0, redlock.Gone, 0}, {"-c", 0, redlock.Gone, 0}, {"+d", 4 * fence, redlock.Done, 4 * fence}, {"-d", 0, redlock.Done, 0}} {
			s.run(t, i, n, key)
		}
	}
}

// extension checks that an extend makes a key live longer, and never shorter.
func extension(t *testing.T, n redlock.Node) {
	for _, fence := range []uint64{0, 1} {
		longer, kept := fmt.Sprint("longer ", fence), fmt.Sprint("kept ", fence)
		var replies []redlock.Reply
		for range 10 { // on a busy machine the key may expire before it is extended
			began := time.Now()
			replies = do(n, request(longer, "+a", short, fence), request(kept, "+a", long, fence))
			replies = append(replies, do(n, request(longer, "~a", long, 0), request(kept, "~a", short, 0))...)
			if time.Since(began) < short {
				break
			}
			do(n, request(longer, "-a", long, 0), request(kept, "-a", long, 0))
			fence *= 2
		}
		for _, r := range replies {
			if r.Status != redlock.Done {
				t.Fatalf("%s", status(r))
			}
		}
		time.Sleep(short + 300*time.Millisecond)
		for _, key := range []string{longer, kept} {
			step{"+b", 0, redlock.Others, 0}.run(t, 0, n, key)
			step{"-a", 0, redlock.Done, 0}.run(t, 1, n, key)
		}
	}
}

// oddKeys checks that keys may be any bytes, and that the store tells them apart.
func oddKeys(t *testing.T, n redlock.Node) {
	for i, key := range OddKeys {
		if r := do(n, request(key, "+"+fmt.Sprint(i), long, uint64(i%2)))[0]; r.Status != redlock.Done {
			t.Fatalf("acquire %.16q (%d bytes): %s", key, len(key), status(r))
		}
	}
	for i, key := range OddKeys {
		for _, s := range []step{{"+x", 0, redlock.Others, 0}, {"-" + fmt.Sprint(i), 0, redlock.Done, 0}, {"-" + fmt.Sprint(i), 0, redlock.Gone, 0}} {
			if r := do(n, request(key, s.request, long, 0))[0]; r.Status != s.want {
				t.Errorf("%s %.16q (%d bytes): %s", s.request, key, len(key), status(r))
			}
		}
	}
}

// oneWinner checks that one of eight gets a key if all ask at once, also with the same number.
func oneWinner(t *testing.T, n redlock.Node) {
	const askers = 8
	for round := range 20 {
		for _, fence := range []uint64{0, uint64(round + 1)} {
			var won atomic.Int32
			var winner atomic.Value
			var all sync.WaitGroup
			key := fmt.Sprint("one winner ", fence > 0)
			for g := range askers {
				all.Go(func() {
					name := fmt.Sprint(round*askers + g)
					switch r := do(n, request(key, "+"+name, long, fence))[0]; r.Status {
					case redlock.Done:
						won.Add(1)
						winner.Store(name)
					case redlock.Others:
					default:
						t.Errorf("owner %s: %s", name, status(r))
					}
				})
			}
			all.Wait()
			if won.Load() != 1 {
				t.Fatalf("round %d, number %d: %d of %d got the key", round, fence, won.Load(), askers)
			}
			if r := do(n, request(key, "-"+winner.Load().(string), long, 0))[0]; r.Status != redlock.Done {
				t.Fatalf("release: %s", status(r))
			}
		}
	}
}
