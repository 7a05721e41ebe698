package transport

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/protocol"

	"pgregory.net/rapid"
)

// fillLane queues n requests of different owners.
func fillLane(l *Lane, n int, op protocol.Op) {
	for i := range n {
		l.Push(0, &protocol.Request{Op: op, Owner: fmt.Sprint(op, i), TTL: time.Minute}, time.Second, nil)
	}
}

func drainLane(l *Lane) (sent []*protocol.Request) {
	for batch := l.Take(0); batch != nil; batch = l.Take(0) {
		sent = append(sent, batch...)
		l.Settle(0, slices.Repeat([]protocol.Reply{{Status: protocol.Done}}, len(batch)))
	}
	return sent
}

func TestBacklogPriorities(t *testing.T) {
	t.Parallel()
	var l Lane
	fillLane(&l, 200, protocol.OpAcquire)
	fillLane(&l, 200, protocol.OpExtend)
	fillLane(&l, 200, protocol.OpRelease)
	l.Push(0, &protocol.Request{Op: protocol.OpExtend, Owner: "short TTL", TTL: time.Second}, time.Second, nil)
	sent := drainLane(&l)
	for i, want := range map[int]string{
		0: "short TTL", 1: "extend 0", 201: "release 0", 401: "acquire 0", 600: "acquire 199",
	} {
		if sent[i].Owner != want {
			t.Errorf("request %d is of %q, want %q", i, sent[i].Owner, want)
		}
	}
}

// An ownCall is a request of this module's own lock.
type ownCall broadcast.Options

func (c *ownCall) Options() *broadcast.Options { return (*broadcast.Options)(c) }

func (*ownCall) Receive(protocol.Reply) {}

// TestBacklogShares: who gets the 128 places of a batch, when 200 of each kind wait.
func TestBacklogShares(t *testing.T) {
	t.Parallel()
	for now, want := range map[time.Duration]map[string]int{
		0:           {"oldest": 21, "long TTL, nearer its deadline": 86, "release": 21},
		time.Second: {"oldest": 21, "early": 86, "release": 21},
		2100 * ms:   {"early": 128}, // in the last third of their TTL
	} {
		var l Lane
		push := func(key string, op protocol.Op, ttl time.Duration, renewal *broadcast.Renewal) {
			call := ownCall{QueueLimit: time.Minute, Renewal: renewal}
			for i := range 200 {
				l.Push(0, &protocol.Request{Op: op, Key: key, Owner: fmt.Sprint(i), TTL: ttl}, time.Second, &call)
			}
		}
		push("oldest", protocol.OpAcquire, time.Minute, nil)
		push("short TTL", protocol.OpExtend, 9*time.Second, &broadcast.Renewal{Validity: 6 * time.Second})
		push("long TTL, nearer its deadline", protocol.OpExtend, 14*time.Second, &broadcast.Renewal{Validity: 5 * time.Second})
		push("early", protocol.OpExtend, 3*time.Second, &broadcast.Renewal{Validity: 3 * time.Second, Early: time.Second})
		push("release", protocol.OpRelease, time.Hour, nil)
		got := map[string]int{}
		for _, r := range l.Take(now) {
			got[r.Key]++
		}
		if !maps.Equal(got, want) {
			t.Errorf("after %v the batch has %v, want %v", now, got, want)
		}
	}
}

// TestBacklogKeepsOrderOfOwner: whatever their priorities, and an acquire is withdrawn by its release.
func TestBacklogKeepsOrderOfOwner(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var l Lane
		fillLane(&l, rapid.IntRange(120, 140).Draw(t, "others"), protocol.OpExtend)
		var want []*protocol.Request
		push := func(op protocol.Op) {
			ttl := time.Duration(rapid.IntRange(1, 120).Draw(t, "seconds")) * time.Second
			want = append(want, &protocol.Request{Op: op, Owner: "a", TTL: ttl})
			l.Push(0, want[len(want)-1], time.Second, nil)
		}
		acquires, releases := rapid.Bool().Draw(t, "acquires"), rapid.Bool().Draw(t, "releases")
		if acquires {
			push(protocol.OpAcquire)
		}
		for range rapid.IntRange(0, 5).Draw(t, "extends") {
			push(protocol.OpExtend)
		}
		if releases {
			push(protocol.OpRelease)
		}
		if acquires && releases {
			want = want[1 : len(want)-1]
		}
		sent := slices.DeleteFunc(drainLane(&l), func(r *protocol.Request) bool { return r.Owner != "a" })
		if !slices.Equal(sent, want) {
			t.Errorf("sent %v, want %v", sent, want)
		}
	})
}
