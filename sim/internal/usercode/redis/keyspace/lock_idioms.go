package keyspace

import (
	"slices"
	"strings"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/endpoint"
)

// A Writer changes keys for one connection. If a key is a lock, it tells the verdict what the change means: an
// acquire, an extension or a release, by the owner or by another client.
type Writer struct {
	*Keyspace
	Conn endpoint.Conn

	// Known has the arguments of the script that runs. A script that knows the value of a key acts as its owner.
	Known []string
}

// anyTTL is for requests that ignore their TTL, which must still be valid.
const anyTTL = time.Hour

// Acquire sets a string with a TTL if its key is free. That makes the key a lock.
func (w *Writer) Acquire(key Key, value string, expires int64) {
	req := redlock.Request{Op: redlock.OpAcquire, Key: w.storedName(key), Owner: value, TTL: w.ttl(expires)}
	if w.Conn.Do(&req).Status == redlock.Done {
		w.put(key, Entry{Type: String, Value: value, Expires: expires})
	}
}

// NoteScript is called before a script runs. If that is the acquire of a redlock with fencing tokens, which has no
// SET NX, it makes the key a lock. A hook of the client may have added a prefix to both keys.
func (w *Writer) NoteScript(db int, keys, args []string) {
	if len(keys) == 2 && strings.Contains(keys[1], ":fence") && len(args) > 0 {
		w.machine.FollowIfRedlock(w.storedName(Key{DB: db, Name: keys[0]}), args[0])
	}
}

// isLock reports whether the verdict follows a key.
func (w *Writer) isLock(key Key) bool { return w.machine.IsLock(w.storedName(key)) }

// Put replaces the entry of a key.
func (w *Writer) Put(key Key, e Entry) {
	switch {
	case !e.Exists():
		w.Delete(key)
		return
	case e.Expires < w.Now():
		w.ExpireNow(key)
		return
	}
	e.Value = w.storedValue(e)
	if isInScript := w.Known != nil; isInScript && e.Expires != Never && !w.Get(key).Exists() {
		w.Conn.Limited(w.ttl(e.Expires))
	}
	w.noteRenewal(key, e)
	if w.isLock(key) {
		// A string is always set anew. Other types keep their placeholder, and so their holder, until they go.
		if e.Type == String || e.Value != w.Get(key).Value {
			w.Delete(key)
			w.Conn.Do(&redlock.Request{Op: lockop.OpAcquireForever, Key: w.storedName(key), Owner: e.Value, TTL: anyTTL})
		}
		if w.Get(key).Expires != e.Expires {
			w.request(key, lockop.OpExpireOwn, lockop.OpExpire, w.ttl(e.Expires))
		}
	}
	w.put(key, e)
}

// Change is Put for a command that changes a key in place, such as INCR or HSET. Without a TTL, such a key is a
// counter, or has its lease in a field. So it belongs to whoever has changed it last, and no client is to blame for that.
func (w *Writer) Change(key Key, e Entry) {
	name := w.storedName(key)
	if !e.Exists() || e.Expires != Never || !w.isLock(key) {
		w.Put(key, e)
		return
	}
	e.Value = w.storedValue(e)
	if e.Value != w.Get(key).Value || !w.Conn.Owns(name, e.Value, false) {
		w.store.Evict(w.machine.Now(), name)
		w.Conn.Do(&redlock.Request{Op: lockop.OpChange, Key: name, Owner: e.Value, TTL: anyTTL})
	}
	w.put(key, e)
}

// Delete deletes a key, and reports whether there was one.
func (w *Writer) Delete(key Key) bool { return w.remove(key, anyTTL) }

// ExpireNow deletes a key whose new time of expiry has passed. Its holder meant to keep it, so that is no release.
func (w *Writer) ExpireNow(key Key) { w.remove(key, endpoint.Lapsed) }

func (w *Writer) remove(key Key, ttl time.Duration) bool {
	if !w.Get(key).Exists() {
		return false
	}
	w.request(key, redlock.OpRelease, lockop.OpDelete, ttl)
	w.put(key, Entry{})
	return true
}

// Expire sets when a key expires, which must exist. A time that is not in the future deletes it.
func (w *Writer) Expire(key Key, when int64) {
	if when <= w.Now() {
		w.Delete(key)
		return
	}
	e := w.Get(key)
	if e.Expires == Never {
		w.Conn.Limited(w.ttl(when))
	}
	e.Expires = when
	w.noteRenewal(key, e) // before the request, which changes the expiry of a lock key
	w.request(key, lockop.OpExpireOwn, lockop.OpExpire, w.ttl(when))
	w.put(key, e)
}

// noteRenewal notes if an entry that is about to be stored gives a key a later expiry.
func (w *Writer) noteRenewal(key Key, e Entry) {
	if e.Exists() && e.Expires != Never {
		if old := w.Get(key); old.Exists() && old.Expires != Never && old.Expires < e.Expires {
			w.Conn.Renewed(w.storedName(key), w.ttl(e.Expires))
		}
	}
}

// request executes one of two operations if the key is a lock: the first if the client acts as its owner.
func (w *Writer) request(key Key, asOwner, asOther redlock.Op, ttl time.Duration) {
	req := redlock.Request{Op: asOther, Key: w.storedName(key), TTL: ttl}
	if !w.isLock(key) {
		return
	}
	if value := w.Get(key).Value; w.Conn.Owns(req.Key, value, slices.Contains(w.Known, value)) {
		req.Op, req.Owner = asOwner, value
	}
	w.Conn.Do(&req)
}

// ttl returns the nearest TTL that a request can have. The put after the request sets the exact time.
func (w *Writer) ttl(expires int64) time.Duration {
	left := min(expires, w.epoch()+lockop.Forever) - w.Now()
	return time.Duration(max(1, left)) * time.Millisecond
}
