package gate

import "driftlock/internal/lock/batchsize"

// reserveShare is the part of the booked renewals that the locks of the first depth may add.
const reserveShare = 16

// reserves let nested attempts through a gate that is full. There is one for each depth, so that the deepest
// jobs can finish whatever the others hold. The first has a batch of locks or its reserveShare, whichever is more.
// Each further one is half as large, down to one lock, so a leader that starts any number of jobs is still stopped.
type reserves map[int]*reserve

type reserve struct {
	claims   []*claim
	renewals batchsize.PerHour // of them all
}

// A claim is one place in a reserve. It lasts for the attempt, and then as long as the lock is held.
type claim struct {
	renewals batchsize.PerHour
	settled  bool
	granted  Grant
}

func (c *claim) settle(granted Grant) {
	if c != nil {
		c.settled, c.granted = true, granted
	}
}

func (c *claim) over() bool { return c.settled && (c.granted == nil || !c.granted.Valid()) }

// admit returns the deepest ticket that gets a claim, or nil.
func (rs reserves) admit(q *tickets, batch int, booked batchsize.PerHour) *Ticket {
	for depth := len(q.byDepth) - 1; depth > 0; depth-- {
		k := q.first(depth)
		if k == nil {
			continue
		}
		if rs[depth] == nil {
			rs[depth] = new(reserve)
		}
		r := rs[depth]
		r.tidy()
		if len(r.claims) < max(batch>>(depth-1), 1) || r.renewals < booked/reserveShare>>(depth-1) {
			c := &claim{renewals: max(booking(k.TTL), 1)}
			k.verdict.Slot.claim = c
			r.claims, r.renewals = append(r.claims, c), r.renewals+c.renewals
			return k
		}
	}
	return nil
}

// tidy looks at one claim in turn, and drops it if it is over. That is enough, because a full gate comes
// here after every renewal.
func (r *reserve) tidy() {
	if len(r.claims) == 0 {
		return
	}
	c := r.claims[0]
	r.claims = r.claims[1:]
	if c.over() {
		r.renewals -= c.renewals
	} else {
		r.claims = append(r.claims, c)
	}
}
