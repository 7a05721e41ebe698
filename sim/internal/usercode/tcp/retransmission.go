package tcp

import (
	"syscall"
	"time"

	"driftlock/sim/internal/run/rules"
)

// These are about those of Linux.
const (
	firstRetry     = 200 * time.Millisecond
	firstDialRetry = time.Second
	longestRetry   = 2 * time.Minute
	retries        = 15
	dialRetries    = 6
)

// retry sends the segment again after a backoff. That does not reach into a recovery period, in which code must recover.
func (g *segment) retry() {
	wait, most := firstRetry, retries
	switch g.kind {
	case refusal: // nothing has acknowledged what it answers
		g.refused.retry()
		return
	case connect, accept:
		wait, most = firstDialRetry, dialRetries
	}
	s, c := g.from, g.from.network.cluster
	at := s.Client.After(c.Now, min(wait<<g.tries, longestRetry))
	if recoveryFrom := rules.RecoveryFrom(&c.Scenario); c.Now < recoveryFrom {
		at = min(at, recoveryFrom)
	}
	c.Schedule(at, func() {
		crashed, gaveUp := s.Client.Dead && !s.closed, s.closed && !s.established
		switch g.tries++; {
		case crashed, gaveUp, s.err != nil:
		case g.tries > most:
			if s.fail(syscall.ETIMEDOUT); g.kind == accept {
				s.peer.fail(syscall.ETIMEDOUT)
			}
		default:
			g.transmit()
		}
	})
}
