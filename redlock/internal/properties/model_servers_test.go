package properties

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"driftlock/redlock"

	"pgregory.net/rapid"
)

// This file plays the servers of the state machine, and compares what a call does with what the model predicts.

// votes counts the answers to one request.
type votes [redlock.WrongType + 1]int

func (v votes) refusals() int { return v[redlock.Gone] + v[redlock.Others] + v[redlock.WrongType] }

// isDecided reports whether the result is the same whatever the pending servers say.
func (v votes) isDecided(pending int, count func(votes) error) bool {
	for status := range v {
		all := v
		all[status] += pending
		if count(all) != count(v) {
			return false
		}
	}
	return true
}

// A quorum says what a request needs.
type quorum struct {
	needed int               // how many servers must say yes
	count  func(votes) error // the result that some answers give
}

// everyServer is for a request that waits for all answers.
var everyServer quorum

// A call is one of the lock, with its name in the story.
type call struct {
	*steppedCall
	name  string
	story *story
	told  *broadcast // the last request that the story has
}

// A question is a request of a call.
type question struct {
	*broadcast
	call *call
}

func (m *model) start(t *rapid.T, what string, f func(context.Context) error) *call {
	c := &call{name: m.story.nextCall(), story: m.story}
	m.story.add("%s is %s", c.name, what)
	c.steppedCall = startCall(t, f)
	c.tellProgress()
	return c
}

// through names the lock of a call, unless it has all servers.
func (m *model) through(servers int) string {
	if servers == m.servers {
		return ""
	}
	return fmt.Sprintf(", through a lock over %d of the servers", servers)
}

// tellProgress adds to the story that the call has sent another request, or has returned.
func (c *call) tellProgress() {
	if c.Question == nil || c.Question != c.told {
		c.story.add("%s %s", c.name, c.state())
	}
	c.told = c.Question
}

// state says what the call has done last.
func (c *call) state() string {
	if c.Question == nil {
		return "returns " + nameOf(c.Err)
	}
	return "sends " + c.story.request(c.Question.Request)
}

func (c *call) hasSucceeded() bool { return c.Question == nil && c.Err == nil }

// asks returns the request for which a call waits. It must carry the TTL in whole milliseconds; a release may say more,
// since its TTL only says for how long it is worth repeating. An owner of "" stands for any.
func (c *call) asks(t *rapid.T, op redlock.Op, owner string, ttl time.Duration) question {
	want := redlock.Request{Op: op, Key: "k", Owner: owner, TTL: ttl.Truncate(ms)}
	if q := c.Question; q != nil {
		hasTTL := q.TTL == want.TTL || op == redlock.OpRelease && q.TTL > ttl
		hasOwner := owner == "" || q.Owner == owner
		if q.Op == op && q.Key == want.Key && hasOwner && hasTTL {
			return question{q, c}
		}
	}
	c.story.fail(t, "wrong request", c.name+" sends "+c.story.request(want), c.name+" "+c.state())
	return question{}
}

// returns checks the result of a call. Only a loss may match ErrLockLost.
func (c *call) returns(t *rapid.T, want error) {
	isAlike := errors.Is(c.Err, want) && errors.Is(c.Err, redlock.ErrLockLost) == errors.Is(want, redlock.ErrLockLost)
	if c.Question != nil || !isAlike {
		c.story.fail(t, "wrong result", c.name+" returns "+nameOf(want), c.name+" "+c.state())
	}
}

// answer lets the servers answer in any order. The lock must wait exactly until the result is decided.
func (m *model) answer(t *rapid.T, q question, need quorum, before func()) (v votes) {
	m.calls++
	defer func() { m.calls-- }()
	for len(q.Pending) > 0 && (need.count == nil || !v.isDecided(len(q.Pending), need.count)) {
		if !q.IsOpen() {
			q.fail(t, need, v, "waits for "+serverNames(q.Pending), q.call.state())
		}
		before()
		m.Check(t)
		if r, isStray := m.drawReply(t, q); isStray {
			q.give(r, ", which must not count") // no server counts twice, and no stranger counts
		} else {
			v[r.Status]++
			q.give(r, "")
		}
	}
	switch {
	case q.IsOpen():
		q.fail(t, need, v, "stops waiting", "waits for "+serverNames(q.Pending))
	case need.count != nil && need.count(v) != nil && q.call.hasSucceeded():
		q.fail(t, need, v, "fails with "+nameOf(need.count(v)), q.call.state())
	}
	return v
}

// drawReply returns the reply of a server that has not answered. Now and then it returns a stray yes instead.
func (m *model) drawReply(t *rapid.T, q question) (r redlock.Reply, isStray bool) {
	stray := rapid.IntRange(-1, q.Servers).Draw(t, "stray")
	if !slices.Contains(q.Pending, stray) && rarely.Draw(t, "says yes") {
		return redlock.Reply{Node: stray, Status: redlock.Done}, true
	}
	r = redlock.Reply{Node: rapid.SampledFrom(q.Pending).Draw(t, "server"), Status: anyAnswer[q.Op].Draw(t, "answers")}
	if r.Status == redlock.Gone && q.Fence > 0 { // it has seen this fencing token, or a higher one
		r.Fence = q.Fence + rapid.Uint64Range(0, 9).Draw(t, "higher by")
		m.fence = max(m.fence, r.Fence)
	}
	return r, false
}

func (q question) give(r redlock.Reply, remark string) {
	q.call.story.add("  %s answers %s: %s%s", serverName(r.Node, q.Servers), q.call.name, answerText(q.Op, r), remark)
	q.Answer(r)
	q.call.tellProgress()
}

// fail reports a call that has stopped waiting too early or too late, or has counted the answers wrongly.
func (q question) fail(t *rapid.T, need quorum, v votes, want, got string) {
	name := q.call.name + " "
	if need.count == nil {
		q.call.story.fail(t, "wrong wait", name+want+", because a release waits for every server", name+got)
	}
	why := fmt.Sprintf(", because it needs a yes from %d of %d servers, and has %d",
		need.needed, q.Servers, v[redlock.Done]+v[redlock.Ours])
	q.call.story.fail(t, "wrong quorum", name+want+why, name+got)
}

var (
	rarely = rapid.SampledFrom([]bool{false, false, false, false, false, false, true})

	// anyAnswer says yes more often than not, so that locks live long enough to be extended.
	anyAnswer = map[redlock.Op]*rapid.Generator[redlock.Status]{
		redlock.OpAcquire: answers(redlock.Done, redlock.Others, redlock.Ours, redlock.Failed, redlock.Gone, redlock.WrongType),
		redlock.OpExtend:  answers(redlock.Done, redlock.Failed, redlock.Done, redlock.Gone, redlock.Others, redlock.WrongType),
		redlock.OpRelease: answers(redlock.Done, redlock.Gone, redlock.Failed, redlock.WrongType, redlock.Others),
	}
)

func answers(all ...redlock.Status) *rapid.Generator[redlock.Status] { return rapid.SampledFrom(all) }
