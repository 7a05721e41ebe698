package node_test

import (
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/node"

	"pgregory.net/rapid"
)

var keys = []string{"k", "l"}

// requests draws requests whose TTLs are so long that the time that a test takes makes no difference.
var requests = rapid.Custom(func(t *rapid.T) *redlock.Request {
	return &redlock.Request{
		Op:    rapid.SampledFrom([]redlock.Op{redlock.OpAcquire, redlock.OpAcquire, redlock.OpExtend, redlock.OpRelease}).Draw(t, "op"),
		Key:   rapid.SampledFrom(keys).Draw(t, "key"),
		Owner: rapid.SampledFrom([]string{"alice", "bob"}).Draw(t, "owner"),
		TTL:   time.Duration(rapid.IntRange(1, 5).Draw(t, "hours")) * time.Hour,
		Fence: rapid.SampledFrom([]uint64{0, 0, 0, 1, 2, 3, 9, 10, 11}).Draw(t, "fence"),
	}
})

func do(s *node.Store, at, wall time.Duration, r *redlock.Request) (reply redlock.Reply) {
	s.Do(int64(at), int64(wall), r, &reply)
	return reply
}

// After a rollback, a store replies like one that never executed the later requests.
func TestRollback(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rolledBack, other := node.New(node.Config{}), node.New(node.Config{})
		last := rapid.IntRange(0, 19).Draw(t, "last")
		for i := range 30 {
			now, r, action := time.Duration(i)*10*time.Minute, requests.Draw(t, "request"), rapid.IntRange(0, 19).Draw(t, "action")
			step := func(s *node.Store) (reply redlock.Reply) {
				switch action {
				case 0:
					s.Flush(int64(now))
				case 1:
					s.Evict(int64(now), r.Key)
				default:
					reply = do(s, now, now, r)
				}
				return reply
			}
			if i == 20 {
				rolledBack.Rollback(int64(last) * int64(10*time.Minute))
			}
			if got := step(rolledBack); i <= last || i >= 20 {
				if want := step(other); got != want {
					t.Fatalf("reply %d is %+v, want %+v", i, got, want)
				}
			}
		}
	})
}

// A key that was set at 0.4 ms for 10 ms expires at the 10th millisecond of the server's clock.
func TestExpiry(t *testing.T) {
	t.Parallel()
	for expiry, end := range map[node.Expiry]time.Duration{"": 11 * time.Millisecond, node.Strict: 11 * time.Millisecond, node.NonStrict: 10 * time.Millisecond} {
		s := node.New(node.Config{Expiry: expiry})
		do(s, 0, 400*time.Microsecond, &redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: "alice", TTL: 10 * time.Millisecond})
		for i, want := range []redlock.Status{redlock.Others, redlock.Gone, redlock.Gone} {
			wall := []time.Duration{end - 1, end, end - 1}[i] // at last the clock is set back
			if got := do(s, 0, wall, &redlock.Request{Op: redlock.OpRelease, Key: "k", Owner: "bob"}); got.Status != want {
				t.Errorf("%q: at %v the reply is %v, want %v", expiry, wall, got.Status, want)
			}
		}
	}
}

// These are the replies if the key is free, held by the owner of the request, or by somebody else.
func TestOperationsOfOthers(t *testing.T) {
	t.Parallel()
	const done, gone, others, ours = redlock.Done, redlock.Gone, redlock.Others, redlock.Ours
	for op, want := range map[redlock.Op][3]redlock.Status{
		lockop.OpDelete:          {gone, done, done},
		lockop.OpExpire:          {gone, done, done},
		lockop.OpExpireOwn:       {gone, done, others},
		lockop.OpExtendOrAcquire: {done, done, others},
		lockop.OpAcquireForever:  {done, ours, others},
		lockop.OpAcquireCount:    {done, ours, others},
	} {
		for i, holder := range []string{"", "alice", "bob"} {
			s := node.New(node.Config{})
			if holder != "" {
				do(s, 0, 0, &redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: holder, TTL: time.Second})
			}
			if got := do(s, 0, 0, &redlock.Request{Op: op, Key: "k", Owner: "alice", TTL: time.Second}); got.Status != want[i] {
				t.Errorf("%s, held by %q: %v, want %v", lockop.OpName(op), holder, got.Status, want[i])
			}
		}
	}
}
