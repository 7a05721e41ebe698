package redlock

import "time"

const (
	strayWindow       = 2 * time.Minute // TCP's maximum segment lifetime
	firstStrayCheck   = 250 * time.Millisecond
	longestStrayCheck = 4 * time.Second
)

// strays tracks the acquires of a lane that got no answer. Such a SET may still be in the network, and
// arrive after its release. So a release that finds no key is repeated with backoff, until it has deleted
// one for each SET, or the window is over. A release compares the owner, so it can't harm another holder.
type strays struct {
	suspects map[holding]suspect
	releases []item        // those that wait for the next check
	check    time.Duration // when that is
	backoff  time.Duration
}

// A suspect is an owner with an acquire that got no answer.
type suspect struct {
	until time.Duration // the end of its window
	sets  int           // how many of its SETs, backfills included, may make a key that no release has deleted
}

// suspect notes an acquire that got no answer.
func (s *strays) suspect(now time.Duration, acquire *Request) {
	h := acquire.holding()
	put(&s.suspects, h, suspect{until: now + min(acquire.TTL, strayWindow), sets: s.suspects[h].sets + 1})
	s.backoff = firstStrayCheck
	s.check = min(s.check, now+s.backoff)
}

// backfilled notes that a backfill has set the key. To delete that key says nothing about an earlier SET.
func (s *strays) backfilled(backfill *Request) {
	if owner, suspected := s.suspects[backfill.holding()]; suspected {
		owner.sets++
		s.suspects[backfill.holding()] = owner
	}
}

// released notes a node's answer to a release.
func (s *strays) released(now time.Duration, release *Request, answer Status) {
	owner, suspected := s.suspects[release.holding()]
	if !suspected {
		return
	}
	if len(s.releases) == 0 {
		s.check = now + s.backoff
	}
	if answer == Done {
		owner.sets--
	}
	if owner.sets == 0 || owner.until <= s.check {
		delete(s.suspects, release.holding())
		return
	}
	s.suspects[release.holding()] = owner
	again := *release // the caller has its reply, and may reuse the request
	again.Wake = true // others may be waiting for the stray key
	s.releases = append(s.releases, item{req: &again, until: owner.until})
}

// next returns the time of the next check, or forever.
func (s *strays) next() time.Duration {
	if len(s.releases) == 0 {
		return forever
	}
	return s.check
}

// takeDue returns the releases that must be repeated now.
func (s *strays) takeDue(now time.Duration) (due []item) {
	if s.next() <= now {
		due, s.releases = s.releases, nil
		s.backoff = min(2*s.backoff, longestStrayCheck)
	}
	return due
}
