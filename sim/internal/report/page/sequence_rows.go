package page

// The rows of a sequence diagram.

import (
	"fmt"
	"math"
	"slices"

	kinds "driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/report/story"
)

// The sequence diagram of an HTML report has a lane for each machine, and a row for each message or note. This file makes
// those rows. Most requests need only one, which shows both the request and its reply. But where time passes in between,
// other rows must fit in:
//
//	2s  c1 to A  DEL lock     shape departure: the request is delayed
//	6s  c2 to A  SET lock NX  shape roundTrip
//	7s  c1 to A  DEL lock     shape roundTrip: only now does it take effect
//
// A reply likewise gets its own row if it is late, or if the receiver has made calls of its own first. Faults, logs and
// the failure become notes. A row that doesn't help to explain the failure is folded.

// A row is a message between two lanes, or a note on one.
type row struct {
	at        callinfo.Instant
	turn      int  // among the rows of one step
	matters   bool // it is not folded
	isSymptom bool // see timeline.Symptoms

	Shape    shape
	Mark     mark
	Writes   bool
	From, To int    // lanes. A note has only From, which may be noLane
	Label    string // on the arrow
	Route    string // the same as From and To, in words

	Text, Reply, Remark, Where string

	Number   int      // its step in the trace; 0: it has none there, as a log or a fault has not
	Position position // of its state

	Machine string // of a note, for the filter
	When    string // its time
	Time    string // "" if the row before has the same
	Stopped []int  // the lanes that are paused or down
}

// The rows of one step come in this order.
const (
	ofEvent = iota
	ofEffect
	ofReply
	ofLog
	ofInjection
	ofFailure
)

// A shape is how a row is drawn, and its class in the style sheet.
type shape string

const (
	roundTrip shape = "round-trip"
	request   shape = "request" // its reply has a row of its own, or never arrives
	reply     shape = "reply"
	departure shape = "departure" // of a late request
	lost      shape = "lost"
	note      shape = "note"
)

// A mark is what colours a row, and its class in the style sheet.
type mark string

const (
	faultMark   mark = "fault"
	failureMark mark = "failure"
)

// Left and Lanes place an arrow.
func (r row) Left() int  { return min(r.From, r.To) }
func (r row) Lanes() int { return max(r.From, r.To) - r.Left() }

func (s *sequencer) addRequests() {
	sends := map[int][]int{} // the steps at which each machine has sent, in order
	for i := range s.h.Calls {
		c := &s.h.Calls[i]
		place := s.h.Scenario.PlaceOf(c.Client)
		sends[place] = append(sends[place], c.Step)
	}
	for _, r := range s.timeline.Requests {
		next, _ := slices.BinarySearch(sends[r.To], r.Effect().Step+1)
		s.addRequest(r, next < len(sends[r.To]) && sends[r.To][next] <= r.Returned.Step)
	}
}

// addRequest puts a request where it takes effect. Its reply gets a row of its own if that is late, or if the receiver has
// made calls meanwhile.
func (s *sequencer) addRequest(r *timeline.Request, hasNested bool) {
	from, to := s.h.Scenario.Clients[r.Client].Name, s.h.Scenario.Place(r.To)
	main := row{
		at: r.Effect(), turn: ofEffect, matters: r.Rank > 0, Shape: roundTrip, Writes: r.Writes, From: s.lane(from), To: s.lane(to),
		Label: event.NameOf(r.Call), Route: from + " to " + to, Text: r.Text, Where: r.Where(), Number: r.Step,
		Reply: r.Reply + r.Trip.Effect.OfScript(),
	}
	if r.Injected || r.IsLost || r.IsLate() && !event.IsToStore(s.h, r.Call) { // a store may have waited for a lock
		main.Mark = faultMark
	}
	if r.IsLost {
		main.Remark = "lost in the failover at " + instant(r.LostAt)
	}
	if r.IsLate() {
		sent := main
		sent.at, sent.turn, sent.Shape, sent.Writes, sent.Reply = r.Sent(), ofEvent, departure, false, ""
		sent.Remark, main.Remark = "takes effect at "+instant(r.Served.At), join(main.Remark, "sent at "+instant(r.Left))
		s.rows, main.Number = append(s.rows, sent), 0
	}
	switch {
	case r.Blocks && !r.Served.Happened():
		main.Shape, main.Reply = request, "still waiting"
	case r.IsOneWay && !r.Served.Happened():
		main.Shape, main.Remark = lost, r.Fate()
	case r.IsOneWay:
		main.Shape, main.Remark = request, join(main.Remark, r.Fate())
	case !r.Served.Happened() && !r.Returned.Happened():
		main.Shape, main.Remark = lost, "never served"
	case !r.Returned.Happened():
		main.Shape, main.Remark = request, join(main.Remark, "no reply has reached "+from)
	case hasNested || r.RepliesLate():
		back := main
		back.at, back.turn, back.Shape, back.Writes, back.Remark, back.Where = r.Returned, ofReply, reply, false, "", ""
		back.From, back.To, back.Label, back.Route = main.To, main.From, "", to+" to "+from
		main.Shape, main.Reply, back.Number = request, "", 0
		s.rows, main = append(s.rows, main), back
	}
	if r.Checked {
		main.Mark, main.Remark = failureMark, join(main.Remark, "then the check failed")
	}
	s.rows = append(s.rows, main)
}

func join(remark, more string) string {
	if remark == "" || more == "" {
		return remark + more
	}
	return remark + "; " + more
}

func (s *sequencer) addFaults() {
	add := func(at callinfo.Instant, lane int, text string) {
		if at.At <= s.h.End {
			s.rows = append(s.rows, row{at: at, turn: ofInjection, Shape: note, Mark: faultMark, From: lane, Text: text})
		}
	}
	for _, injection := range s.h.Injections {
		add(callinfo.Instant{Step: injection.Step, At: int64(injection.From)}, s.lane(injection.On), injection.Says())
	}
	sc := s.h.Scenario
	for _, f := range sc.Faults[:len(sc.Faults)-s.h.Injected] {
		add(callinfo.Instant{At: int64(f.At)}, s.lane(f.On), f.Says(&sc, []string{f.On}))
	}
	sc.Faults = nil
	for _, cut := range findcause.Faults(sc) {
		add(callinfo.Instant{At: int64(cut.At)}, noLane, cut.Text)
	}
}

// addNotes adds the logs, and what else the trace says about an event.
func (s *sequencer) addNotes(v invariants.Verdict) {
	symptoms := s.timeline.Symptoms()
	for _, r := range symptoms.Failed {
		text := fmt.Sprintf("%s's %s failed: %s", s.h.Scenario.Clients[r.Client].Name, r.Name, r.Trip.Error)
		s.rows = append(s.rows, row{
			at: r.Trip.Failed, turn: ofReply, isSymptom: true, Shape: note, From: s.clientLane(r.Client), Text: text, Where: r.Where(),
		})
	}
	for i, log := range s.h.Logs {
		at, name := callinfo.Instant{Step: log.After, At: log.At}, s.h.Scenario.Clients[log.Client].Name
		s.rows = append(s.rows, row{
			at: at, turn: ofLog, isSymptom: slices.Contains(symptoms.Logs, i), Shape: note, From: s.lane(name), Text: name + " logs: " + log.Text,
		})
	}
	for line := range story.Select(s.h, v, story.Filter{}) {
		if line.Step == 0 {
			continue
		}
		e := s.h.Event(line.Step)
		if e.Kind == history.Sent || e.Kind == history.Requested {
			continue
		}
		r := row{at: callinfo.Instant{Step: line.Step, At: e.At}, Shape: note, Writes: event.IsWrite(&e), From: noLane, Text: line.Text}
		r.Number = line.Step
		if e.Node >= 0 && (e.Client < 0 || event.ByHandler(&e)) {
			r.From = s.lane(s.h.Scenario.Place(int(e.Node)))
		} else if e.Client >= 0 {
			r.From = s.clientLane(int(e.Client))
		}
		if e.Kind == history.Failed {
			r.Mark = failureMark
		}
		r.matters = e.Kind == history.Looked || e.Kind == history.Used || event.IsRestart(&e)
		s.rows = append(s.rows, r)
	}
}

// addFailure adds one that no event tells of, as that of a check after the run.
func (s *sequencer) addFailure(v invariants.Verdict, failure string) {
	r := row{at: callinfo.Instant{Step: math.MaxInt, At: s.h.End}, turn: ofFailure, Shape: note, Mark: failureMark, From: noLane}
	hasEvent := slices.ContainsFunc(s.h.All, func(e history.Event) bool { return e.Kind == history.Failed })
	if failure != "" && !hasEvent {
		r.Text = failure
		s.rows = append(s.rows, r)
	}
	if v.OK() {
		return
	}
	x := v.Worst()
	r.at.At, r.Text = x.At, fmt.Sprintf("%v: %s", x.Invariant, x.Text)
	if x.Call != nil {
		r.From, r.Where = s.clientLane(x.Call.Client), x.Call.Site
	}
	s.rows = append(s.rows, r)
}

// openNotes unfolds the failure and the symptoms. It also unfolds the last 20 faults before the failure, and the last 12
// uses of resources and restarts.
func (s *sequencer) openNotes() {
	isFailure := func(r row) bool { return r.Shape == note && r.Mark == failureMark }
	end := slices.IndexFunc(s.rows, isFailure)
	room := map[mark]int{faultMark: 20, "": 12}
	for i := len(s.rows) - 1; i >= 0; i-- {
		r := &s.rows[i]
		if r.isSymptom {
			r.matters = true
			continue
		}
		if r.Shape != note {
			continue
		}
		isWanted := r.matters || r.Mark == faultMark
		precedesFailure := end < 0 || i < end
		r.matters = isFailure(*r) || isWanted && precedesFailure && room[r.Mark] > 0
		if r.matters {
			room[r.Mark]--
		}
	}
}

// finish fills in the times, the positions and the stopped lanes. It does so last, for only those rows that the page
// includes.
func (s *sequencer) finish(stretches []stretch) {
	above := position{At: -1}
	for _, stretch := range stretches {
		before := ""
		for i := range stretch.Rows {
			r := &stretch.Rows[i]
			if r.When = instant(r.at.At); r.When != before {
				r.Time, before = r.When, r.When
			}
			if r.Shape == note && r.From != noLane {
				r.Machine = s.names[r.From]
			}
			r.Position = s.positionOf(r.at, above)
			above = r.Position
			r.Text, r.Reply, r.Stopped = clip(r.Text), clip(r.Reply), s.stoppedAt(r.at.At)
		}
	}
}

// positionOf returns the position whose state a row shows, which is never earlier than that of the row above. For a request, it
// is where the request takes effect, and not the step that has sent it.
//
// The state at a time includes all the steps of that time. So a row that comes before those steps gets the nanosecond before,
// as does a log line after a sleep. A fault has not begun by then, so it gets the first of the steps instead.
func (s *sequencer) positionOf(at callinfo.Instant, above position) position {
	isTakenThen := func(step int) bool { return 0 < step && step <= s.h.Len() && s.h.Event(step).At == at.At }
	first := stepsBefore(s.h, at.At) + 1
	switch {
	case isTakenThen(at.Step):
		return position{at.Step, at.At}
	case at.Step > first || !isTakenThen(first):
		return position{At: at.At}
	case at.Step == 0 || above.At == at.At:
		return position{first, at.At}
	}
	return position{At: at.At - 1}
}

// stoppedAt returns the lanes that are paused or down at an instant, and not just from then on.
func (s *sequencer) stoppedAt(at int64) (lanes []int) {
	for _, f := range s.h.Scenario.Faults {
		stops := kinds.Of(f.Kind).Has(kinds.Stalls) || f.Kind == kinds.Crash
		if stops && int64(f.At) < at && at < drawnEnd(f) && s.lane(f.On) != noLane {
			lanes = append(lanes, s.lane(f.On))
		}
	}
	return lanes
}
