package timeline

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/history/event"
)

// This file finds what the code has seen of the faults.

// Symptoms are the errors that disturbed calls have returned, and what their machines have logged next.
type Symptoms struct {
	Failed []*Request // each has a Trip.Error
	Logs   []int      // indexes into the history's, in order
}

// Symptoms returns those of the first few calls that a fault has hit or made fail, and of the first faults of clients.
func (c *Timeline) Symptoms() (s Symptoms) {
	const most = 3
	isHit := func(r *Request) bool { return r.Injected }
	hasFailed := func(r *Request) bool { return r.Trip.Error != "" || r.Result == history.Postponed && r.Script == "" }
	disturbed := c.Decisive(most, isHit)
	if len(disturbed) == 0 {
		disturbed = c.Decisive(most, hasFailed)
	}
	for _, r := range disturbed[:min(most, len(disturbed))] {
		if r.Trip.Error != "" && r.Trip.Failed.At <= c.failure.At && !c.isAfterEnd(r.Trip.Failed) {
			s.Failed = append(s.Failed, r)
		}
		s.addLogs(c, r.Client, r.Sent(), 1) // the code may stop waiting before its library does
		s.addLogs(c, r.Client, cmp.Or(r.Trip.Failed, r.Returned, r.Sent()), most)
		s.addError(c, r)
	}
	sc := &c.h.Scenario
	for _, f := range sc.Faults[:min(most, len(sc.Faults))] {
		clients, _ := sc.Machines()
		if len(disturbed) == 0 {
			s.addLogs(c, slices.Index(clients, f.On), callinfo.Instant{At: int64(f.At)}, most)
		}
	}
	slices.Sort(s.Logs)
	s.Logs = slices.Compact(s.Logs)
	return s
}

// isAfterEnd reports whether the time of the run was up at an instant. Connections end then, which is no symptom.
func (c *Timeline) isAfterEnd(i callinfo.Instant) bool {
	return c.h.Scenario.Until > 0 && i.At >= int64(c.h.Scenario.Until)
}

// addLogs adds the next lines of a client that differ in more than numbers.
func (s *Symptoms) addLogs(c *Timeline, client int, from callinfo.Instant, most int) {
	var shapes []string
	for i, log := range c.h.Logs {
		if len(shapes) == most || log.At > c.failure.At {
			return
		}
		if log.Client != client || log.At < from.At || log.After < from.Step {
			continue
		}
		if shape := Shape(log.Text); !slices.Contains(shapes, shape) {
			shapes, s.Logs = append(shapes, shape), append(s.Logs, i)
		}
	}
}

var mentionsError = regexp.MustCompile(`(?i)\b(err|error|fail\w*|warn\w*|cannot|unable|timeout)\b`)

// addError adds the line in which a client has logged the error of a request, or else its next line about any error. A
// talkative service logs much in between.
func (s *Symptoms) addError(c *Timeline, r *Request) {
	from := cmp.Or(r.Trip.Failed, r.Returned, r.Sent())
	find := func(is func(string) bool) int {
		return slices.IndexFunc(c.h.Logs, func(log history.Log) bool {
			isAfter := log.At >= from.At && log.After >= from.Step
			return log.Client == r.Client && isAfter && log.At <= c.failure.At && is(log.Text)
		})
	}
	message := r.Trip.Error
	if r.Result == history.Postponed || r.Result == history.Errored {
		message = r.Reply
	}
	i := find(func(text string) bool { return message != "" && strings.Contains(text, message) })
	if i < 0 {
		i = find(mentionsError.MatchString)
	}
	if i >= 0 {
		s.Logs = append(s.Logs, i)
	}
}

var number = regexp.MustCompile(`\d+(\.\d+)?`)

// Shape returns what log lines have in common that differ only in numbers.
func Shape(text string) string { return number.ReplaceAllLiteralString(text, "0") }

// followsAtOnce reports whether a request that was served has followed the error of another as a retry of go-redis does: after a
// short backoff, and the messages that open a new connection. After a longer wait it is probably a new command, such as the next
// heartbeat.
func (r *Request) followsAtOnce(failed *Request) bool {
	const backoff, messages = 100 * time.Millisecond, 10
	latency := r.Served.At - r.Left
	return r.At-failed.Trip.Failed.At <= int64(backoff)+messages*latency
}

// Repeated returns a decisive Redis write that its sender has sent again for lack of a reply, and that the server has executed
// both times. It returns nil if there is none.
func (c *Timeline) Repeated() *Request {
	k := ranking{Timeline: c, before: c.Requests}
	for _, r := range c.Requests {
		lacksReply := r.Served.Happened() && r.Trip.Error != ""
		if r.Rank == 0 || !event.IsToRedis(r.Call) || !lacksReply {
			continue
		}
		again := k.retry(r)
		if again == nil || !again.Served.Happened() {
			continue
		}
		isSameCall := again.For == r.For && again.Where() == r.Where()
		writes := r.Writes || again.Writes
		if isSameCall && writes && again.followsAtOnce(r) {
			return r
		}
	}
	return nil
}

// ExecutedRetry returns the first retry of a call that has taken effect, or nil. The call may be from another run that began alike.
func (c *Timeline) ExecutedRetry(first history.Call) *Request {
	sent := slices.SortedStableFunc(slices.Values(c.Requests), func(a, b *Request) int { return a.Step - b.Step })
	k := ranking{Timeline: c, before: sent}
	r := last(sent, func(r *Request) bool { return r.Client == first.Client && r.At == first.At && r.Text == first.Text })
	for r != nil && r.Trip.Error != "" {
		again := k.retry(r)
		if again == nil || again.For != r.For || again.Where() != r.Where() {
			return nil
		}
		if r = again; r.Served.Happened() {
			return r
		}
	}
	return nil
}
