package node

import "driftlock/sim/internal/base/lockop"

// A key stores the millisecond of the server's wall clock at which it expires. No timer deletes it: as in Redis, each use
// of the key compares that millisecond with the clock. So a clock that runs fast or jumps ahead shortens every TTL.

// Expiry says when a key is gone that expires at a certain millisecond of the server's clock.
type Expiry string

const (
	Strict    Expiry = "strict"     // after that millisecond, as when Redis reads a key; the default
	NonStrict Expiry = "non-strict" // at its beginning, as when newer versions of Redis delete keys in the background
)

// expired reports whether the TTL of a key has passed. Now is a millisecond of the wall clock.
func (s *Store) expired(k *key, now int64) bool {
	return now > k.expires || now == k.expires && s.expiry == NonStrict
}

// Holder returns who holds a key, and the millisecond of the wall clock at which it will expire.
func (s *Store) Holder(wall int64, name string) (owner string, expires int64, ok bool) {
	k := s.lookUp(name)
	if k == nil || s.expired(k, lockop.Milliseconds(wall)) {
		return "", 0, false
	}
	return k.owner, k.expires, true
}
