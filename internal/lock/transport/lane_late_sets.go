package transport

import (
	"time"

	"driftlock/internal/lock/lazymap"
	"driftlock/internal/lock/protocol"
)

const (
	lateSetWindow       = 2 * time.Minute // TCP's maximum segment lifetime
	firstLateSetCheck   = 250 * time.Millisecond
	longestLateSetCheck = 4 * time.Second
)

// lateSets tracks the acquires of a lane that got no answer. Such a SET may still be in the network, and
// arrive after its release. So a release that finds no key is repeated with backoff, until it has deleted
// one for each SET, or the window is over. A release compares the owner, so it can't harm another holder.
type lateSets struct {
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

// noteUnanswered notes an acquire that got no answer.
func (s *lateSets) noteUnanswered(now time.Duration, acquire *protocol.Request) {
	h := holdingOf(acquire)
	lazymap.Put(&s.suspects, h, suspect{until: now + min(acquire.TTL, lateSetWindow), sets: s.suspects[h].sets + 1})
	s.backoff = firstLateSetCheck
	s.check = min(s.check, now+s.backoff)
}

// noteBackfill notes that a backfill has set the key. To delete that key says nothing about an earlier SET.
func (s *lateSets) noteBackfill(backfill *protocol.Request) {
	if owner, suspected := s.suspects[holdingOf(backfill)]; suspected {
		owner.sets++
		s.suspects[holdingOf(backfill)] = owner
	}
}

// noteRelease notes a node's answer to a release.
func (s *lateSets) noteRelease(now time.Duration, release *protocol.Request, answer protocol.Status) {
	owner, suspected := s.suspects[holdingOf(release)]
	if !suspected {
		return
	}
	if len(s.releases) == 0 {
		s.check = now + s.backoff
	}
	if answer == protocol.Done {
		owner.sets--
	}
	if owner.sets == 0 || owner.until <= s.check {
		delete(s.suspects, holdingOf(release))
		return
	}
	s.suspects[holdingOf(release)] = owner
	again := *release // the caller has its reply, and may reuse the request
	again.Plea = ""
	again.Wake = true // others may be waiting for the key of the late SET
	s.releases = append(s.releases, item{req: &again, until: owner.until})
}

// next returns the time of the next check, or forever.
func (s *lateSets) next() time.Duration {
	if len(s.releases) == 0 {
		return forever
	}
	return s.check
}

// takeDue returns the releases that must be repeated now.
func (s *lateSets) takeDue(now time.Duration) (due []item) {
	if s.next() <= now {
		due, s.releases = s.releases, nil
		s.backoff = min(2*s.backoff, longestLateSetCheck)
	}
	return due
}
