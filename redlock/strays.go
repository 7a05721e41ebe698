package redlock

import "time"

const (
	strayWindow       = 2 * time.Minute // TCP's maximum segment lifetime
	firstStrayCheck   = 250 * time.Millisecond
	longestStrayCheck = 4 * time.Second
)

// strays tracks the acquires of a lane that got no answer. Such a SET may still be in the network, and
// arrive after its release. So a release that finds no key is repeated with backoff, until it deletes
// one or the window is over. A release compares the owner, so it can't harm another holder.
type strays struct {
	until    map[holding]time.Duration // the end of each acquire's window
	releases []item                    // those that wait for the next check
	check    time.Duration             // when that is
	backoff  time.Duration
}

// suspect notes an acquire that got no answer.
func (s *strays) suspect(now time.Duration, acquire *Request) {
	put(&s.until, acquire.holding(), now+min(acquire.TTL, strayWindow))
	s.backoff = firstStrayCheck
	s.check = min(s.check, now+s.backoff)
}

// released notes a node's answer to a release.
func (s *strays) released(now time.Duration, release *Request, answer Status) {
	until, suspected := s.until[release.holding()]
	if !suspected {
		return
	}
	if len(s.releases) == 0 {
		s.check = now + s.backoff
	}
	if answer == Done || until <= s.check {
		delete(s.until, release.holding())
		return
	}
	again := *release // the caller has its reply, and may reuse the request
	again.Wake = true // others may be waiting for the stray key
	s.releases = append(s.releases, item{req: &again, until: until})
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
