package redlock

import (
	"context"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/simhook"
	"driftlock/internal/lock/tokenhook"

	"github.com/jonboulle/clockwork"
)

func init() {
	tokenhook.ClockOf = func(t tokenhook.Token) clockwork.Clock { return t.(Token).clock() }
	tokenhook.DeadlineOf = func(t tokenhook.Token) time.Time { return t.(Token).deadline() }
	tokenhook.FirstLives = firstLivesOf
}

// firstLivesOf implements tokenhook.FirstLives.
func firstLivesOf(token tokenhook.Token) (runIDs []string, hasDefaultWait bool) {
	s := token.(Token).state
	if s == nil {
		return nil, false
	}
	s.mu.Lock()
	l := s.lock
	s.mu.Unlock()
	if l == nil || l.restartWait.IsSet {
		return nil, false
	}
	l.lives.mu.Lock()
	defer l.lives.mu.Unlock()
	for i := range l.lives.servers {
		runIDs = append(runIDs, l.lives.servers[i].First())
	}
	return runIDs, true
}

// noteOwner tells the simulator the owner value of an attempt.
func (l *core) noteOwner(owner string) {
	switch {
	case !l.overRedis:
	case l.process != nil:
		l.process.NoteOwner(owner, l.n)
	case simhook.NoteOwner != nil:
		simhook.NoteOwner(owner, l.n)
	}
}

// runOn tells a new lock its simulated process, if the carrier is one. The default clock then follows that process.
// The clock in turn leads to the scenario, which may ask for the least outage budget.
func (l *core) runOn(carrier any) {
	l.process, _ = carrier.(tokenhook.Process)
	if l.process != nil && l.clock == clock.Boottime() {
		l.clock = l.process.DefaultClock()
	}
	l.leastOutage = tokenhook.LacksOutageBudget(l.clock)
}

// noteToken tells the simulator of the token that an acquire returns, unless that is the zero Token.
func (l *front) noteToken(ctx context.Context, key string, token Token) {
	if tokenhook.Granted != nil && token.state != nil {
		tokenhook.Granted(ctx, key, token, l.transport)
	}
}

func (l *front) locker(key string) Locker {
	var witness any
	switch {
	case l.process != nil:
		witness = l.process.Witness(&l.core, l.n, l.db, key)
	case l.overRedis && simhook.Witness != nil:
		witness = simhook.Witness(&l.core, l.n, l.db, key)
	}
	if locker, ok := witness.(Locker); ok {
		return locker
	}
	return &l.core
}
