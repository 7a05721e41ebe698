package memlock

import (
	"fmt"
	"sync"
	"time"

	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
)

// A server is a lock node that keeps its keys in a map.
type server struct {
	clock clockwork.Clock

	mu     sync.Mutex
	keys   map[string]entry
	fences map[string]uint64 // the highest number of each key
	wake   map[string]func() // wakes the calls that wait for a key

	occupants int // how many there have been
	sweepAt   int // see sweep
}

type entry struct {
	owner   string
	expires time.Time // zero: never
}

func (e entry) expired(now time.Time) bool { return !e.expires.IsZero() && !now.Before(e.expires) }

// Name implements redlock.Node.
func (s *server) Name() string { return "memory" }

// Do implements redlock.Node.
func (s *server) Do(requests []*redlock.Request, replies []redlock.Reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.clock.Now()
	sweep(s.keys, &s.sweepAt, func(e entry) bool { return e.expired(now) })
	for i, r := range requests {
		if r.Op == redlock.OpAcquire {
			replies[i] = s.acquire(r, now)
			continue
		}
		status := s.holds(r.Key, r.Owner, now)
		replies[i] = redlock.Reply{Status: status}
		switch expires := now.Add(r.TTL); {
		case status != redlock.Done:
		case r.Op == redlock.OpRelease:
			delete(s.keys, r.Key)
		case expires.After(s.keys[r.Key].expires):
			s.keys[r.Key] = entry{r.Owner, expires}
		}
	}
}

// acquire sets the key if it is free and the fencing token, if there is one, is
// higher than any before.
func (s *server) acquire(r *redlock.Request, now time.Time) redlock.Reply {
	status := s.holds(r.Key, r.Owner, now)
	switch {
	case status == redlock.Done:
		return redlock.Reply{Status: redlock.Ours, Fence: s.fences[r.Key]}
	case status == redlock.Others, r.Fence != 0 && r.Fence <= s.fences[r.Key]:
		return redlock.Reply{Status: status, Fence: s.fences[r.Key]}
	}
	s.keys[r.Key] = entry{r.Owner, now.Add(r.TTL)}
	if r.Fence != 0 {
		s.fences[r.Key] = r.Fence
	}
	return redlock.Reply{Status: redlock.Done, Fence: s.fences[r.Key]}
}

// holds reports who has key: Done is owner, Others another client, Gone no client.
func (s *server) holds(key, owner string, now time.Time) redlock.Status {
	k, ok := s.keys[key]
	switch {
	case !ok || k.expired(now):
		delete(s.keys, key)
		return redlock.Gone
	case k.owner != owner:
		return redlock.Others
	}
	return redlock.Done
}

// occupy gives key to a new owner until that releases it.
func (s *server) occupy(key string) (owner string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.occupants++
	owner = fmt.Sprint("somebody else ", s.occupants)
	s.keys[key] = entry{owner: owner}
	return owner
}

// release removes key if owner has it.
func (s *server) release(key, owner string) {
	s.mu.Lock()
	if s.keys[key].owner == owner {
		delete(s.keys, key)
	}
	wake := s.wake[key]
	s.mu.Unlock()
	if wake != nil {
		wake()
	}
}

// Listen implements redlock.Listener. Only release calls released, because the lock notices its own
// releases.
func (s *server) Listen(key string, released func()) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wake[key] = released
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.wake, key)
	}
}

// has reports whether owner has key.
func (s *server) has(key, owner string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys[key].owner == owner
}
