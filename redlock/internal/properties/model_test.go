package properties

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
	"pgregory.net/rapid"
)

// TestLockFollowsTheModel: rapid makes calls, lets time pass, and chooses each server's answer and the order of the answers.
// The model predicts each request, when the lock stops waiting, what the call returns, and the token's deadline.
//
// This file has the predictions. model_servers_test.go plays the servers, and model_story_test.go words a failure.
func TestLockFollowsTheModel(t *testing.T) {
	machines.Exclude(t)
	for _, servers := range []int{1, 2, 3, 4, 5, 7} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				tell(t, func(t *rapid.T, s *story) { t.Repeat(rapid.StateMachineActions(newModel(t, servers, s))) })
			})
		})
	}
}

// A model is what the specification says about one token. Its exported methods are the actions of the state machine.
type model struct {
	settings
	story       *story
	minValidity time.Duration
	fencing     bool
	clock       *clockwork.FakeClock
	servers     int
	locks       []redlock.Locker // by their number of servers; the last one acquires
	fence       uint64           // the highest fencing token that was proposed or reported
	owners      map[string]bool  // the owner values of all attempts
	calls       int              // that wait for answers

	hold
}

// A hold is the state of the latest token.
type hold struct {
	token    redlock.Token
	grantors int           // how many servers the granting lock has; 0: the token was parsed, and never extended
	deadline time.Time     // zero: there is none yet, or the lock was released or found lost
	longest  time.Duration // of the TTLs that the servers were sent
	lost     error         // how an extend has found the lock lost
	releases int
}

func majority(servers int) int { return servers/2 + 1 }

// ended returns why the lock is over, or nil. Nothing revives a lock.
func (m *model) ended() error {
	switch {
	case m.lost != nil:
		return m.lost
	case m.releases > 0:
		return redlock.ErrLockNotHeld
	case m.hasPassed(m.deadline):
		return redlock.ErrLockExpired
	}
	return nil
}

func (m *model) hasPassed(deadline time.Time) bool {
	return !deadline.IsZero() && !m.clock.Now().Before(deadline)
}

// Check holds the token against the model, after each action and each answer.
func (m *model) Check(t *rapid.T) {
	var left time.Duration
	if !m.deadline.IsZero() {
		left = max(0, m.clock.Until(m.deadline))
	}
	if !m.token.ValidUntil().Equal(m.deadline) || m.token.Remaining() != left || m.token.Valid() != (left > 0) {
		m.story.fail(t, "wrong validity", m.story.validity(left, m.deadline),
			m.story.validity(m.token.Remaining(), m.token.ValidUntil()))
	}
}

// errFenceTooLow is no error of the lock: it asks again with a higher fencing token, up to three times in all.
var errFenceTooLow = fmt.Errorf("%w: a higher fencing token would have won", redlock.ErrLockAlreadyHeld)

// Acquire succeeds if a majority says yes while enough validity is left. Otherwise it deletes what it may have set.
func (m *model) Acquire(t *rapid.T) {
	ttl := anyTTL.Draw(t, "TTL")
	var token redlock.Token
	call := m.start(t, fmt.Sprintf("TryAcquire(%v)", ttl), func(ctx context.Context) (err error) {
		token, err = m.locks[m.servers].TryAcquire(ctx, "k", ttl)
		return err
	})
	if m.isTooShort(ttl) {
		call.returns(t, redlock.ErrBadArgument)
		return
	}
	want := errFenceTooLow
	for round := 0; want == errFenceTooLow && round < 3; round++ {
		want = m.attemptAcquire(t, call, ttl, &token)
	}
	if want == errFenceTooLow {
		want = redlock.ErrLockAlreadyHeld
	}
	call.returns(t, want)
}

func (m *model) isTooShort(ttl time.Duration) bool { return m.validity(ttl, 0) < max(m.minValidity, 1) }

func (m *model) attemptAcquire(t *rapid.T, call *call, ttl time.Duration, token *redlock.Token) error {
	needed := majority(m.servers)
	count := func(v votes) error {
		switch yes := v[redlock.Done] + v[redlock.Ours]; {
		case yes >= needed:
			return nil
		case yes+v[redlock.Gone] >= needed:
			return errFenceTooLow
		case yes+v.refusals() >= needed:
			return redlock.ErrLockAlreadyHeld
		}
		return redlock.ErrNoQuorum
	}
	q := call.asks(t, redlock.OpAcquire, "", ttl)
	if m.owners[q.Owner] {
		m.story.fail(t, "wrong owner value", "a new owner value", m.story.owner(q.Owner)+" again")
	}
	if m.fencing != (q.Fence > m.fence) {
		want := fmt.Sprint("with fencing, and only then, a token above ", m.fence)
		m.story.fail(t, "wrong fencing token", want, fmt.Sprint(q.Fence))
	}
	m.owners[q.Owner], m.fence = true, max(m.fence, q.Fence)

	deadline := m.clock.Now().Add(m.validity(ttl, 0))
	lastChance := deadline.Add(-max(m.minValidity, 1))
	result := count(m.answer(t, q, quorum{needed, count}, func() { m.mayWait(t, lastChance) }))
	if result == nil && m.clock.Now().After(lastChance) {
		result = redlock.ErrValidityExpired
	}
	if result == nil {
		call.returns(t, nil)
		m.hold = hold{token: *token, grantors: m.servers, deadline: deadline, longest: ttl}
		if fence, _ := token.Fence(); token.String() != q.Owner || fence != q.Fence {
			m.story.fail(t, "wrong token", m.story.token(q.Owner, q.Fence), m.story.token(token.String(), fence))
		}
		return nil
	}
	if call.hasSucceeded() {
		call.returns(t, result)
	}
	deleted := m.answer(t, call.asks(t, redlock.OpRelease, q.Owner, ttl), everyServer, func() {})
	if m.servers-deleted[redlock.WrongType] < needed { // the key is other data, so waiting would not help
		return redlock.ErrBadArgument
	}
	return result
}

// Extend goes through any lock over the servers, or over some of them, and makes up to two attempts. The first call that
// finds the lock lost deletes its keys.
func (m *model) Extend(t *rapid.T) {
	servers, ttl := m.anyLock(t), anyTTL.Draw(t, "TTL")
	call := m.start(t, fmt.Sprintf("Extend(%v)%s", ttl, m.through(servers)), func(ctx context.Context) error {
		return m.locks[servers].Extend(ctx, "k", m.token, ttl)
	})
	if servers < majority(m.grantors) || m.isTooShort(ttl) {
		call.returns(t, redlock.ErrBadArgument)
		return
	}
	want, again := m.attemptExtend(t, call, ttl)
	if again {
		want, _ = m.attemptExtend(t, call, ttl)
	}
	if errors.Is(want, redlock.ErrLockLost) && m.lost == nil && m.releases == 0 {
		m.lost, m.deadline = want, time.Time{}
		m.answer(t, call.asks(t, redlock.OpRelease, m.token.String(), m.longest), everyServer, func() {})
	}
	call.returns(t, want)
}

// attemptExtend needs a majority of both its own lock and the granting one, before the old deadline. The new deadline counts
// from before the request, and is never earlier than the old one.
func (m *model) attemptExtend(t *rapid.T, call *call, ttl time.Duration) (result error, again bool) {
	if m.ended() != nil {
		return m.ended(), false
	}
	q := call.asks(t, redlock.OpExtend, m.token.String(), ttl)
	m.longest = max(m.longest, ttl)
	grantors := cmp.Or(m.grantors, q.Servers)
	needed := max(majority(q.Servers), majority(grantors))
	count := func(v votes) error {
		switch {
		case max(q.Servers, grantors)-v.refusals() < majority(grantors): // a rival could have had the lock
			return redlock.ErrLockNotHeld
		case v[redlock.Done] < needed:
			return redlock.ErrNoQuorum
		}
		return nil
	}
	deadline := m.clock.Now().Add(m.validity(ttl, 0))
	v := m.answer(t, q, quorum{needed, count}, func() { m.meanwhile(t, deadline) })
	switch result = cmp.Or(m.ended(), count(v)); {
	case result == redlock.ErrNoQuorum:
		return result, q.Servers-v.refusals() >= needed
	case result == nil && m.hasPassed(deadline):
		return redlock.ErrValidityExpired, true
	case result == nil && deadline.After(m.deadline):
		m.grantors, m.deadline = grantors, deadline
	}
	return result, false
}

// Release ends the validity before it sends anything, and waits for all servers. It reports a loss only if that is certain,
// and came before the call.
func (m *model) Release(t *rapid.T) {
	servers := m.anyLock(t)
	want, deadline := m.ended(), m.deadline
	if m.releases > 0 {
		want = m.lost
	}
	call := m.start(t, "Release"+m.through(servers), func(ctx context.Context) error {
		return m.locks[servers].Release(ctx, "k", m.token)
	})
	m.deadline = time.Time{}
	m.releases++
	q := call.asks(t, redlock.OpRelease, m.token.String(), m.longest)
	v := m.answer(t, q, everyServer, func() { m.meanwhile(t, deadline) })
	mayHaveKey := servers - v.refusals()
	switch {
	case want != nil, v[redlock.Done] >= majority(servers):
	case mayHaveKey >= majority(servers), m.releases > 1, m.hasPassed(deadline):
		want = redlock.ErrReleaseUnknown
	default:
		want = redlock.ErrLockNotHeld
	}
	call.returns(t, want)
}

// HandOver passes the token to another process, as text. The clock of the first means nothing there, so it has no deadline.
func (m *model) HandOver(t *rapid.T) {
	m.needToken(t)
	token, err := redlock.ParseToken(m.token.String())
	if err != nil {
		t.Fatal(err)
	}
	m.hold = hold{token: token}
	m.story.add("the token goes to another process, as text")
}

// Wait lets time pass: up to a second, or until a nanosecond before the deadline, the deadline itself, or a nanosecond
// after it.
func (m *model) Wait(t *rapid.T) { m.wait(t, m.deadline) }

func (m *model) wait(t *rapid.T, edge time.Time) {
	d := time.Duration(rapid.IntRange(1, 1000).Draw(t, "wait in ms")) * ms
	if edge.After(m.clock.Now()) && rapid.Bool().Draw(t, "or until the edge") {
		d = m.clock.Until(edge) + time.Duration(rapid.IntRange(-1, 1).Draw(t, "ns after the edge"))
	}
	m.clock.Advance(d)
	m.story.add("%v has passed", d)
}

func (m *model) mayWait(t *rapid.T, edge time.Time) {
	if rarely.Draw(t, "the answer is slow") {
		m.wait(t, edge)
	}
}

// meanwhile is what may happen before each answer: time passes, or another goroutine uses the same token.
func (m *model) meanwhile(t *rapid.T, edge time.Time) {
	m.mayWait(t, rapid.SampledFrom([]time.Time{edge, m.deadline}).Draw(t, "edge"))
	if m.calls < 2 && m.grantors > 0 && rarely.Draw(t, "another call overlaps") {
		rapid.SampledFrom([]func(*rapid.T){m.Extend, m.Release}).Draw(t, "call")(t)
	}
}

func (m *model) needToken(t *rapid.T) {
	if m.token == (redlock.Token{}) {
		t.Skip("nothing was acquired yet")
	}
}

// anyLock returns the number of servers of the lock that gets the token: mostly all of them.
func (m *model) anyLock(t *rapid.T) int {
	m.needToken(t)
	return m.servers - rapid.OneOf(rapid.Just(0), rapid.IntRange(0, m.servers-1)).Draw(t, "servers left out")
}

func newModel(t *rapid.T, servers int, s *story) *model {
	m := &model{story: s, servers: servers, clock: s.clock, owners: map[string]bool{}}
	m.settings = anySettings.Draw(t, "settings")
	m.minValidity = rapid.SampledFrom([]time.Duration{0, ms, time.Second}).Draw(t, "minimum validity")
	options := append(m.options(), redlock.WithClock(m.clock), redlock.WithMinValidity(m.minValidity))
	options = append(options, redlock.WithRetry(redlock.Between(0, 0).Times(2)))
	if m.fencing = rapid.Bool().Draw(t, "fencing"); m.fencing {
		options = append(options, redlock.WithFencing())
	}
	s.add("a lock over %d servers: drift factor %v, drift buffer %v, minimum validity %v, fencing %v",
		servers, float64(m.factor)/1e9, m.buffer, m.minValidity, m.fencing)
	m.locks = make([]redlock.Locker, servers+1)
	for n := 1; n <= servers; n++ {
		lock, err := redlock.Over(playedServers(n), options...)
		if err != nil {
			t.Fatal(err)
		}
		m.locks[n] = lock
	}
	return m
}
