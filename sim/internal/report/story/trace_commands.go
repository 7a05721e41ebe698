package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/timeline"
)

// This file writes the lines of a trace for the requests of the code under test. A client that polls for a lock sends the
// same request hundreds of times, which would bury the few lines that matter. So a request is shown once, and a folder
// sums up its repeats:
//
//	c2 to A: GET k → nil (worker.go:20)
//	(99 repeated requests: c2 to A: GET → nil)
//
// The request is shown again when its reply changes, or after another kind of event. A request that matters for the
// failure is never hidden.
//
// A late request that matters gets two lines. The first ends in "in flight until 7s", and the second begins with "only
// now A serves".

// siteOf returns the line of a call, which may be nil, for the end of a sentence.
func siteOf(call *history.Call) string {
	if call == nil || call.Site == "" {
		return ""
	}
	isInHelper := call.Script != "" || event.IsToFake(call) // one helper often runs all scripts, and a fake is one
	if isInHelper || passesOn.MatchString(call.Trip.Function) {
		return " (" + call.Site + call.Trip.Callers + ")"
	}
	return " (" + call.Site + ")"
}

// passesOn matches the methods with which code wraps a connection or a client. All requests go through the same line there.
var passesOn = regexp.MustCompile(`\.(Write|RoundTrip|ProcessHook|ProcessPipelineHook)$`)

// commands returns the Redis commands of an event Sent, or the request of an event Requested. Only the line of their execution
// has the replies.
func (t *formatter) commands(e history.Event, calls []history.Call, isExecution bool) string {
	const shown = 8
	r, server := t.timeline.Request(&calls[0]), t.h.Scenario.Place(int(e.Node))
	var texts []string
	for _, c := range calls[:min(len(calls), shown)] {
		reply := cmp.Or(c.Reply, "no reply") + c.Trip.Effect.OfScript()
		if r.HasWaited() && !isExecution {
			reply = fmt.Sprint("in flight until ", time.Duration(r.Served.At).Round(time.Millisecond))
		} else if r.IsOneWay {
			texts = append(texts, r.WithFate())
			continue
		}
		texts = append(texts, c.Text+" → "+reply)
	}
	if len(calls) > shown {
		texts = append(texts, "…")
	}
	sender, sent := t.client(e), time.Duration(r.Left).Round(time.Millisecond)
	if r.Session > 0 {
		sender += fmt.Sprintf(" (session %d)", r.Session)
	}
	head := sender + " to " + server
	switch {
	case isExecution && r.IsLate():
		verb := cmp.Or(prose.If(r.IsOneWay, "receives"), "serves")
		head = fmt.Sprintf("only now %s %s what %s has sent at %v", server, verb, sender, sent)
	case isExecution && r.HasWaited():
		head += fmt.Sprint(", waiting since ", sent)
	case r.LeftLate():
		head += fmt.Sprint(", called at ", time.Duration(r.At).Round(time.Millisecond))
	}
	return head + ": " + strings.Join(texts, "; ") + prose.If(event.IsLost(&e), ", because it gets lost") + siteOf(&calls[0])
}

// A folder hides commands that only repeat earlier ones, as those of a client that polls do, unless they have decided the run.
// A hidden command has the reply that the trace has shown last for such a command, and has changed no key's owner.
type folder struct {
	h        *history.History
	timeline *timeline.Timeline
	decisive []*timeline.Request

	seen    map[repeat]bool
	replies map[question]string // the last one, from any server
	news    map[int]bool        // by client: its last call was one to a store, and no repeat
	hidden  int                 // since the last line that was shown
	folded  foldedCalls         // what they were
	last    int64               // when the last of them took effect, or a later detail was shown
}

func newFolder(h *history.History, v invariants.Verdict) *folder {
	const mostDecisive = 20
	f := &folder{h: h, timeline: timeline.OfVerdict(h, v), seen: map[repeat]bool{}, news: map[int]bool{}}
	f.replies = map[question]string{}
	if len(f.timeline.Requests) == 0 {
		return f
	}
	hasLock := timeline.HasLock(h) // then other lines tell of its writes
	f.decisive = f.timeline.Decisive(mostDecisive, func(r *timeline.Request) bool { return !hasLock || r.Injected })
	return f
}

// showsDelay reports whether a request has two lines that matter: where it leaves, and where it takes effect. The rank depends on
// how the run ends, so an unfolded trace ignores it.
func (f selection) showsDelay(r *timeline.Request) bool {
	return r.IsLate() && (f.unfolded || r.Rank > 0 || r.Writes)
}

// A question is what two requests have in common if a reader would compare their replies.
type question struct {
	client, session         int
	name, key, script, site string
	statement               string // the text of a request that is no Redis command
}

// A repeat is what two commands have in common if one says nothing new.
type repeat struct {
	question
	reply, text string
}

// numbers matches the words of a message that begin with a digit, such as 17 and 1.5s, but not the name c2.
var numbers = regexp.MustCompile(`\b\d[\w.]*`)

// hides reports whether the calls of an event are repeats. IsLock knows the keys of locks that report to the simulator.
func (f *folder) hides(calls []history.Call, e *history.Event, isLock func(key string) bool) bool {
	if len(calls) == 0 || !event.IsMessage(&calls[0]) {
		clear(f.seen) // something else has happened, so the same command may matter again
		return false
	}
	known := true
	for i, c := range calls {
		request := f.timeline.Request(&calls[i])
		if request != nil && request.Last || slices.Contains(f.decisive, request) {
			known = false
			if request.Writes { // a reply that stays the same after that is news
				clear(f.seen)
			}
		}
		q := question{client: c.Client, name: c.Name, key: c.Key, script: c.Script, site: c.Site}
		if request != nil {
			q.session = request.Session
		}
		if !c.IsCommand() {
			q.statement = c.Text
		}
		r := repeat{question: q, reply: c.Reply + c.Trip.Effect.OfScript()}
		// An attempt that fails is the same with any random value, and a known lock has lines for its results.
		if c.Result == history.Succeeded && !isLock(c.Key) {
			r.text = c.Text
		}
		reply := c.Reply
		if request != nil && request.IsOneWay { // a heartbeat with the next round number is no news, but its loss is
			q.statement, reply = numbers.ReplaceAllString(c.Text, "0"), numbers.ReplaceAllString(request.Fate(), "0")
			r = repeat{question: q, reply: reply}
		}
		known = known && f.seen[r] && f.replies[q] == reply
		known = known && !c.Trip.Effect.ChangesOwner()
		f.seen[r], f.replies[q] = true, reply
	}
	followsNews := f.news[calls[0].Client] // as the COMMIT of a new write does
	f.news[calls[0].Client] = !known && event.IsToStore(f.h, &calls[0])
	if known = known && !followsNews; known {
		f.hidden, f.last = f.hidden+1, e.At
		for i := range calls {
			c, sc := &calls[i], &f.h.Scenario
			f.folded.add(sc.Clients[c.Client].Name, sc.Place(int(e.Node)), c, f.timeline.Request(c))
		}
	}
	return known
}

// end adds a line about the hidden commands to those that are to come, if there are any.
func (f *folder) end(pending []Line) []Line {
	if f.hidden == 0 {
		return pending
	}
	line := Line{At: f.last, Text: prose.Clean(f.folded.summary(f.hidden))}
	f.hidden, f.folded = 0, nil
	i, _ := slices.BinarySearchFunc(pending, line, func(a, b Line) int { return cmp.Compare(a.At, b.At) })
	return slices.Insert(pending, i, line)
}
