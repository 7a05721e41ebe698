package transport

import "time"

// refusals are the releases of a lane that the node has answered with an error. An error may last, so unlike
// releases without an answer they don't ride in every batch. They are sent again with backoff, and each one
// once as soon as the node executes anything: an error such as LOADING ends for all keys together.
type refusals struct {
	recent  []item // the node has executed nothing since it refused them
	lasting []item // it has refused them again after that
	retry   time.Duration
	backoff time.Duration
}

func (r *refusals) len() int { return len(r.recent) + len(r.lasting) }

// add notes a release that the node has refused.
func (r *refusals) add(now time.Duration, release item) {
	if r.len() == 0 {
		if !release.refused {
			r.backoff = 0
		}
		r.backoff = longerBackoff(r.backoff)
		r.retry = now + r.backoff
	}
	release.refused = true
	if release.lasting {
		r.lasting = append(r.lasting, release)
	} else {
		r.recent = append(r.recent, release)
	}
}

// next returns when they must be sent again, or forever.
func (r *refusals) next() time.Duration {
	if r.len() == 0 {
		return forever
	}
	return r.retry
}

// takeDue returns the releases whose backoff is over.
func (r *refusals) takeDue(now time.Duration) (due []item) {
	if r.next() <= now {
		due, r.recent, r.lasting = append(r.recent, r.lasting...), nil, nil
	}
	return due
}

// takeRecent returns the releases to send again because the node has executed a request.
func (r *refusals) takeRecent() (recent []item) {
	recent, r.recent = r.recent, nil
	for i := range recent {
		recent[i].lasting = true
	}
	return recent
}
