package invariants

import (
	"iter"
	"slices"
	"time"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/node"
)

// This file works out which server has whose key, and from when to when. The history has only the commands, so the end of a
// key must be calculated from the server's wall clock. Say that the clock of A runs 1% fast:
//
//	 0s     A executes SET k "x" PX 10000    a KeyLifetime begins, and ends at 9.902s unless something else happens
//	 4s     A executes PEXPIRE k 10000       the KeyLifetime now ends at 13.902s
//	 6s     A executes c1's DEL k            the KeyLifetime ends at 6s, as Freed
//
// The invariants compare these lifetimes with the leases that the clients believe they have.

// A KeyLifetime is the lifetime of a key on one server, in which that server keeps others out. A server that is paused or
// down grants nothing, so its key counts until it is back. All times are true nanoseconds, but for expiryMillis.
type KeyLifetime struct {
	Node       int
	Key, Owner string      // Owner is the key's value
	From, To   int64       // To is expiresAt, unless a command or a fault ends the key earlier
	Ends       LifetimeEnd // why it ends at To

	set      history.Event // the request that set the key, or the fault that brought it back. A fault's Client is negative
	lockKey  string        // what a redlock calls the key, if the server has it under a prefix; "": not known
	overtook bool          // the request that set the key was sent after the release that freed it

	expiryMillis int64 // the expiry as the server stores it: a reading of its wall clock, or lockop.Forever
	expiresAt    int64 // when that expiry takes effect, if nothing deletes the key
	longestTTL   int64 // the longest TTL that the key has had
	longFrom     int64 // when it first got a TTL so long that it looks like a mistake, if it has

	// These link to the previous KeyLifetime with the same Owner, and with the same Key, on any server.
	olderOfOwner, olderOfKey link
}

// A link is a position in Verdict.KeyLifetimes, counted from 1, so that 0 means none.
type link int

// IsEndless reports whether the key has no TTL, and nothing deletes it. To is then only a time far beyond the run.
func (b *KeyLifetime) IsEndless() bool {
	return b.expiryMillis >= lockop.Forever && b.To == b.expiresAt
}

// isOf reports whether the server or the lock knows the key by that name.
func (b *KeyLifetime) isOf(key string) bool {
	return b.Key == key || b.lockKey != "" && b.lockKey == key
}

// A LifetimeEnd is why a node stopped keeping others out.
type LifetimeEnd uint8

const (
	Expired   LifetimeEnd = iota // its wall clock passed the key's expiry
	Freed                        // the owner released
	Forgotten                    // a fault lost the key
	Deleted                      // another client released or replaced it
)

// String returns a word such as "expired".
func (e LifetimeEnd) String() string {
	return [...]string{"expired", "freed", "forgotten", "deleted"}[e]
}

// A keyLog builds the key lifetimes of one history.
type keyLog struct {
	input            // has the history (h), its scenario (sc), and the machines (clients, nodes)
	verdict *Verdict // gets the KeyLifetimes, and the TTLs that clients have used

	newestOfOwner, newestOfKey []link // by the number that the history gives to each owner value and key
}

func (k *keyLog) reset(in input, v *Verdict) {
	k.input, k.verdict = in, v
	k.newestOfOwner = append(k.newestOfOwner[:0], make([]link, len(in.h.Texts))...)
	k.newestOfKey = append(k.newestOfKey[:0], make([]link, len(in.h.Texts))...)
}

func (k *keyLog) at(n link) *KeyLifetime { return &k.verdict.KeyLifetimes[n-1] }

// ofKey yields the lifetimes of a key, the newest first.
func (k *keyLog) ofKey(key history.Text) iter.Seq[*KeyLifetime] {
	return func(yield func(*KeyLifetime) bool) {
		for n := k.newestOfKey[key]; n > 0 && yield(k.at(n)); n = k.at(n).olderOfKey {
		}
	}
}

// ofOwner yields the lifetimes of the keys that have an owner value, the newest first.
func (k *keyLog) ofOwner(owner history.Text) iter.Seq[*KeyLifetime] {
	return func(yield func(*KeyLifetime) bool) {
		for n := k.newestOfOwner[owner]; n > 0 && yield(k.at(n)); n = k.at(n).olderOfOwner {
		}
	}
}

// origin returns the request that has set a key. If a fault has brought the key back, that is the last request before it
// with the same owner value.
func (k *keyLog) origin(b *KeyLifetime) *history.Event {
	for b.set.Client < 0 && b.olderOfOwner > 0 {
		b = k.at(b.olderOfOwner)
	}
	return &b.set
}

// makerOf returns the process that has set a key. Unlike origin, it looks only for requests to the key's own server.
func (k *keyLog) makerOf(b *KeyLifetime) event.Process {
	for o := b; ; o = k.at(o.olderOfOwner) {
		isRequest := o.set.Client >= 0 && o.Node == b.Node
		if isRequest || o.olderOfOwner == 0 {
			return event.ProcessOf(&o.set)
		}
	}
}

// newestOnNode returns the last lifetime of an event's key on its server, which may be over, or nil.
func (k *keyLog) newestOnNode(e *history.Event) *KeyLifetime {
	for b := range k.ofKey(e.Key) {
		if b.set.Node == e.Node {
			return b
		}
	}
	return nil
}

// add begins a lifetime: a server has set a key, or got it back.
func (k *keyLog) add(e *history.Event) {
	b := KeyLifetime{Node: int(e.Node), Key: k.h.Text(e.Key), Owner: k.h.Text(e.Owner), From: e.At, set: *e}
	b.olderOfOwner, b.olderOfKey = k.newestOfOwner[e.Owner], k.newestOfKey[e.Key]
	k.expire(&b, e)
	k.verdict.KeyLifetimes = append(k.verdict.KeyLifetimes, b)
	newest := link(len(k.verdict.KeyLifetimes))
	k.newestOfOwner[e.Owner], k.newestOfKey[e.Key] = newest, newest
}

// expire sets the end of a key from the expiry that an event gives it. The server's wall clock decides when that is.
func (k *keyLog) expire(b *KeyLifetime, e *history.Event) {
	n, expiry := &k.nodes[e.Node], event.Expiry(e)
	const millisecond = int64(time.Millisecond)
	reading := expiry * millisecond
	if setsTTL := e.Kind == history.Executed && expiry != b.expiryMillis && expiry < lockop.Forever; setsTTL {
		ttl := event.KeyTTL(e)
		k.noteTTL(ttl)
		if !k.isLong(b.longestTTL) && k.isLong(int64(ttl)) {
			b.longFrom = e.At
		}
		b.longestTTL = max(b.longestTTL, int64(ttl))
	}
	if k.sc.Nodes[e.Node].Expiry != node.NonStrict {
		reading += millisecond // Redis keeps a key until its clock has passed the expiry
	}
	b.expiryMillis, b.To = expiry, n.Away.Skip(n.Wall.Reach(e.At, reading))
	b.expiresAt = b.To
}

func (k *keyLog) noteTTL(ttl time.Duration) {
	if ttl > 0 && !slices.Contains(k.verdict.TTLs, ttl) {
		k.verdict.TTLs = append(k.verdict.TTLs, ttl)
	}
}
