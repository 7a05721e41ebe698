package race

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"driftlock/clock"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/scenario"
)

// Two actions can race only if they use the same data, and the search can't read that from the code. So this file
// records, for each action of a run without faults, which calls it has made and what those have read or written. Say a
// run has:
//
//	refund(7)  GET order:7, SET order:7 refunded
//	ship(7)    GET order:7, SET order:7 shipped
//
// Each action becomes a step with two calls. Both steps write order:7, so their footprints conflict. If a later refund
// sends "GET order:8" from the same line, "order" turns out to be a constant of that line, and "8" an ID. Calls that
// share an ID are tried first, because they are probably about the same order.

// A trace is what the search keeps of one run without faults.
type trace struct {
	sc         scenario.Scenario // with pinned inputs
	steps      []*step           // in the order of their start
	background []*call           // that no action has caused, such as those of a worker; nil after dropCalls
}

// dropCalls frees what only the listing of candidates needs. A script needs the steps, and the calls that its example
// points to. All other calls, each with a target, would take most of the memory of a search with long sequences.
func (t *trace) dropCalls() {
	t.background = nil
	for _, s := range t.steps {
		s.calls, s.ids = nil, nil
	}
}

// A step is an action that the run has done.
type step struct {
	savedinput.Action
	process  string
	sequence int      // its number among the scenario's inputs
	names    []string // of the actions that its process has
	began    clock.Duration
	lasted   clock.Duration

	calls     []*call // nil after dropCalls
	footprint Footprint
	ids       map[string]bool // see call.ids; also its arguments; nil after dropCalls
	isOpaque  bool            // it has taken time, and no server has seen what it used
	behaviour uint64          // a hash of its name, and of the lines and results of its calls
}

func (s *step) ended() clock.Duration { return s.began + s.lasted }

// conflicts reports whether the order of the step and of some calls can matter.
func (s *step) conflicts(other Footprint) bool { return s.isOpaque || s.footprint.Conflicts(other) }

// A call is a message, or a use of a lock or a resource.
type call struct {
	n         int // in the history; of a pipeline, its last command
	at, done  clock.Duration
	client    int
	name      string // with its line
	line      uint64 // the same for calls from the same lines, whatever their key
	behaviour uint64 // the same with the kind of its reply
	footprint Footprint
	succeeded bool
	isRead    bool // a request to a host has the footprint of a write, even if it is a GET
	isOfUser  bool
	target    Target // nil until a candidate needs it

	// ids are the words of the call that differ among those of its line, such as the ID of an order. Two calls that share one
	// are tried first. They rule out no conflict.
	ids map[string]bool
}

// A codeIndex has what all runs have shown about the code.
type codeIndex struct {
	writers   map[uint64]bool            // the lines that have written
	constants map[uint64]map[string]bool // the words that each call of a line has had
	samples   map[string][]*step         // of each action
	readers   map[string]bool            // the actions with a call that never writes
}

func newCodeIndex() codeIndex {
	return codeIndex{map[uint64]bool{}, map[uint64]map[string]bool{}, map[string][]*step{}, map[string]bool{}}
}

// maxSamples trades memory for the variety of an audit's arguments.
const maxSamples = 200

// traceOf reads a run, and adds it to the index.
func (x *codeIndex) traceOf(r *outcome.Outcome) *trace {
	t := &trace{sc: r.Scenario}
	t.sc.Inputs = r.Notes.Inputs.Pinned(r.Scenario.Inputs)
	steps := map[*inputs.Step]*step{}
	for _, p := range r.Notes.Inputs.Played() {
		s := &step{Action: p.Drawn(), process: p.Process.Name(), sequence: p.Sequence, names: p.Names, began: p.Began, lasted: p.Lasted}
		t.steps, steps[p.Step] = append(t.steps, s), s
	}
	for n := range r.History.Calls {
		c := &r.History.Calls[n]
		isLastOfMessage := n+1 == len(r.History.Calls) || !areOneMessage(c, &r.History.Calls[n+1])
		isInTime := clock.Duration(c.At) < target.FaultsEnd(&r.Scenario)
		if !isLastOfMessage || !isInTime || !target.CanBeHit(r.History, c) || event.IsPing(c) {
			continue
		}
		cause := r.Notes.Call(n).Action
		if s := steps[cause]; s != nil {
			s.calls = append(s.calls, x.callOf(r, n))
		} else if cause == nil && !r.Scenario.Clients[c.Client].User { // and not the check of an invariant
			t.background = append(t.background, x.callOf(r, n))
		}
	}
	for _, s := range t.steps {
		x.complete(s)
	}
	return t
}

func (x *codeIndex) callOf(r *outcome.Outcome, n int) *call {
	h, made := r.History, &r.History.Calls[n]
	c := &call{n: n, at: clock.Duration(made.At), client: made.Client, footprint: FootprintOf(h, n)}
	c.done = c.at + 2*roundTrip(&r.Scenario)
	id := r.IDOf(n)
	if !event.IsToStore(h, made) { // the key of a statement is its text without values
		id.Key = ""
	}
	c.line, c.name = id.Hash(), id.String()
	c.behaviour = hashOf(c.line, made.Result, made.Trip.Wrote, statusOf(made))
	c.succeeded, c.isOfUser = made.Result == history.Succeeded, r.Scenario.Clients[made.Client].User
	if x.writers[c.line] && !c.footprint.Writes() { // a script that has found nothing to do
		c.footprint = c.footprint.asWrites()
	}
	x.writers[c.line] = c.footprint.Writes()
	c.isRead = !c.footprint.Writes() || made.ToPeer && made.Name == "GET"
	c.ids = wordsOf(messageOf(h, n))
	if x.constants[c.line] == nil {
		x.constants[c.line] = maps.Clone(c.ids)
	}
	constants := x.constants[c.line]
	maps.DeleteFunc(constants, func(word string, _ bool) bool { return !c.ids[word] })
	maps.DeleteFunc(c.ids, func(word string, _ bool) bool { return constants[word] })
	return c
}

// complete derives a step's footprint, IDs and behaviour from its calls, and keeps the step as a sample of its action.
func (x *codeIndex) complete(s *step) {
	var behaviours []uint64
	s.ids = map[string]bool{}
	for _, c := range s.calls {
		behaviours = append(behaviours, c.behaviour)
		maps.Copy(s.ids, c.ids)
		if !c.footprint.isToReplica() {
			s.footprint = append(s.footprint, c.footprint...)
		}
		x.readers[s.Name] = x.readers[s.Name] || !c.footprint.Writes() && len(c.footprint) > 0
	}
	for _, arg := range s.Args {
		s.ids[strings.Trim(arg.Text, `"`)] = true
	}
	s.isOpaque = len(s.footprint) == 0 && s.lasted > 0
	slices.Sort(behaviours)
	s.behaviour = hashOf(s.Name, slices.Compact(behaviours))
	if len(x.samples[s.Name]) < maxSamples {
		x.samples[s.Name] = append(x.samples[s.Name], s)
	}
}

// statusOf returns the status of an HTTP response, or "".
func statusOf(c *history.Call) string {
	status, _, _ := strings.Cut(c.Reply, " ")
	if !c.ToPeer || c.Name == scenario.CallSend || len(status) != len("200") {
		return ""
	}
	return status
}

func wordsOf(calls []history.Call) map[string]bool {
	const most = 40
	words := map[string]bool{}
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '-' && r != '_' }
	for _, c := range calls {
		for word := range strings.FieldsFuncSeq(event.Brief(&c), isSeparator) {
			if len(words) < most {
				words[word] = true
			}
		}
	}
	return words
}

func shareAny(a, b map[string]bool) bool {
	for word := range a {
		if b[word] {
			return true
		}
	}
	return false
}

// firstAfter returns the number of the first step that began after some time.
func (t *trace) firstAfter(at clock.Duration) int {
	if i := slices.IndexFunc(t.steps, func(s *step) bool { return s.began > at }); i >= 0 {
		return i
	}
	return len(t.steps)
}

func roundTrip(sc *scenario.Scenario) clock.Duration {
	request, reply := sc.Network.Request.Delay, sc.Network.Reply.Delay
	return max(request.Min, request.Max) + max(reply.Min, reply.Max)
}

func hashOf(parts ...any) uint64 { return target.Hash(fmt.Sprintln(parts...)) }
