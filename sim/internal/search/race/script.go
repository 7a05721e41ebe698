package race

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/outcome"
)

// This file writes the actions and the fault of a script.

// gap keeps one action of a script clear of the next.
const gap = clock.Duration(5 * time.Millisecond)

// A script is an example whose run is cut off at its call, and goes on otherwise.
type script struct {
	example
	inputs savedinput.Inputs
	now    clock.Duration // when the next action is due
	cast   []*step        // the last one of each process, or else its first
	ttl    clock.Duration // that it waits out

	kind  string // of the fault
	lasts clock.Duration
}

// cut returns the script that has the actions of an example until its call.
func cut(ex example, ttl clock.Duration) *script {
	sp := &script{example: ex, inputs: ex.sc.Inputs.Clone(), now: ex.call.at, ttl: ttl}
	for i := range sp.inputs.Drawn {
		sp.inputs.Drawn[i].Actions = nil
	}
	for _, s := range ex.steps {
		isKept := s.began <= ex.call.at
		if in := &sp.inputs.Drawn[s.sequence]; isKept {
			in.Actions = append(in.Actions, s.Action)
		}
		if known := slices.IndexFunc(sp.cast, func(other *step) bool { return other.process == s.process }); known < 0 {
			sp.cast = append(sp.cast, s)
		} else if isKept {
			sp.cast[known] = s
		}
	}
	return sp
}

// add lets the process of a step do an action, and leaves time for that.
func (sp *script) add(by *step, a savedinput.Action, lasts clock.Duration) {
	in := &sp.inputs.Drawn[by.sequence]
	in.Actions = append(in.Actions, savedinput.Action{Name: a.Name, Args: a.Args, At: sp.now})
	sp.now += lasts + min(lasts, 20*gap) + gap
}

// outlast waits until a key that was set just now has expired.
func (sp *script) outlast() { sp.now += sp.ttl * 9 / 8 }

// replay adds some steps, one after the other. Those of a busy process go to another, if there is one that has their action.
func (sp *script) replay(steps []*step, busy string, keepsWaits bool) (ok bool) {
	from := sp.call.at
	for _, s := range steps {
		by := s
		if s.process == busy {
			i := slices.IndexFunc(sp.cast, func(other *step) bool { return other.process != busy && slices.Contains(other.names, s.Name) })
			if i < 0 {
				return false
			}
			by = sp.cast[i]
		}
		if keepsWaits {
			sp.now += max(0, s.began-from)
		}
		from = max(from, s.ended())
		sp.add(by, s.Action, s.lasted)
	}
	return true
}

// write writes the script of a candidate up to its audit, and reports whether there is one.
func (s *Scripter) write(c *Candidate, sp *script) (ok bool) {
	switch c.form {
	case single:
		s.writeSingle(sp, c.kind)
		return true
	case inside:
		return s.writeInside(sp)
	}
	return s.writeStraggle(sp)
}

func (s *Scripter) writeSingle(sp *script, kind string) {
	sp.kind = kind
	if kind == DataLoss {
		sp.lasts = s.longestDelay
		sp.now += sp.ttl / 2 // for the clients to connect again
	} else if ways := fault.Aimed(kind).Lengths; ways&fault.Half != 0 {
		sp.lasts = sp.ttl / 2
	} else if ways != 0 {
		sp.lasts = s.longestDelay
	}
	sp.now += max(sp.lasts, s.stalls[stallOf(sp)]) + sp.steps[sp.own].lasted + 4*gap
}

func (s *Scripter) writeInside(sp *script) (ok bool) {
	kinds := []string{fault.LateReply, fault.PauseBeforeReply}
	if sp.worker != nil && sp.worker.client != sp.call.client { // no timeout ends a pause
		slices.Reverse(kinds)
	}
	kinds = sp.allowed(kinds...)
	if len(kinds) == 0 {
		return false
	}
	sp.kind = kinds[0]
	sp.now += gap
	return s.writeRival(sp, sp.ownProcess())
}

// writeCopy repeats the action that a worker is copying. No run has shown when the worker gives up and makes the next copy,
// so the delay is the longest.
func (s *Scripter) writeCopy(sp *script) (ok bool) {
	sp.kind, sp.lasts = fault.LateRequest, s.longestDelay
	sp.now += gap
	ok = sp.replay(sp.steps[sp.own:sp.own+1], "", false)
	sp.now = max(sp.now, sp.call.at+sp.lasts) + 4*gap
	return ok
}

func (s *Scripter) writeStraggle(sp *script) (ok bool) {
	if sp.isCopy {
		return s.writeCopy(sp)
	}
	kinds := sp.allowed(fault.LateRequest, fault.LateRequest, fault.LateRequest, fault.LateCommit, fault.PauseBefore)
	if len(kinds) == 0 {
		return false
	}
	if sp.splitsTwin { // after a pause, the caller would find its context done
		kinds = kinds[:1]
	}
	sp.kind = kinds[s.below(len(kinds))]
	stall, isKnown := s.stalls[stallOf(sp)]
	if !isKnown {
		stall = s.measureStall(sp)
	}
	sp.now += stall + stall/8 + 4*gap
	if stall == 0 { // the action waits for as long as its request is held
		return s.writeRival(sp, sp.ownProcess())
	}
	return s.writeRival(sp, "")
}

// writeRival adds what happens during the delay, and ends the delay just after that. Busy is a process that can't act, or "".
func (s *Scripter) writeRival(sp *script, busy string) (ok bool) {
	switch {
	case sp.worker != nil:
		sp.now, ok = max(sp.now, sp.worker.done), true
	case sp.rival == sp.own && !sp.isOwned:
		ok = sp.replay(sp.steps[sp.own:sp.own+1], busy, false)
	case sp.rival == sp.own:
		ok = s.writeTwin(sp)
	default:
		fits := sp.now+sp.steps[sp.rival].ended()-2*sp.call.at < 2*sp.ttl
		ok = sp.replay(sp.steps[sp.firstAfter(sp.call.at):sp.rival+1], busy, fits && s.below(4) == 0)
		s.readAgain(sp, busy)
	}
	sp.lasts = sp.now - sp.call.at
	sp.now += 2*sp.steps[sp.own].lasted + 4*gap
	return ok && sp.lasts <= s.longestDelay
}

// readAgain often lets another process repeat a read whose reply is still held, after the rival's write. It may get the result of
// the held read, as with singleflight.
func (s *Scripter) readAgain(sp *script, busy string) {
	if sp.isOwned && sp.kind == fault.LateReply && sp.call.isRead && s.below(2) == 0 {
		sp.replay(sp.steps[sp.own:sp.own+1], busy, false)
	}
}

// writeTwin lets another process repeat the last steps that have led to the call, often after what they have set has expired.
func (s *Scripter) writeTwin(sp *script) (ok bool) {
	own := sp.steps[sp.own]
	if sp.splitsTwin {
		sp.outlast()
		return sp.replay([]*step{own}, own.process, false)
	}
	past := slices.DeleteFunc(slices.Clone(sp.steps[:sp.own+1]), func(other *step) bool {
		return other != own && (other.process != own.process || !other.conflicts(own.footprint))
	})
	isReplyHeld := sp.kind == fault.LateReply // its caller would not wait for a TTL
	if !isReplyHeld && s.below(3) > 0 {
		sp.outlast()
	}
	count := 2 + s.below(2)
	if isReplyHeld {
		count = 1 + s.below(2)
	}
	return sp.replay(past[max(0, len(past)-count):], own.process, false)
}

// precedeTwin shortens the delay of a straggler, given the run with it, so that it arrives just before the twin's copy of it:
// after the twin has read, and before it writes. It reports whether there is such a moment.
func (sp *script) precedeTwin(r *outcome.Outcome) bool {
	calls := r.History.Calls
	if sp.call.n >= len(calls) {
		return false
	}
	for n := len(calls) - 1; n > sp.call.n; n-- {
		lasts := clock.Duration(calls[n].At) - sp.call.at - roundTrip(&sp.sc)/4
		if 0 < lasts && lasts < sp.lasts && calls[n].Client != sp.call.client && r.IDOf(n) == r.IDOf(sp.call.n) {
			sp.lasts = lasts
			return true
		}
	}
	return false
}

// ownProcess returns the process whose action makes the call, or "".
func (sp *script) ownProcess() string {
	if !sp.isOwned {
		return ""
	}
	return sp.steps[sp.own].process
}

// allowed returns those of some kinds of fault that may hit the call.
func (sp *script) allowed(kinds ...string) []string {
	return slices.DeleteFunc(kinds, func(kind string) bool { return !sp.call.target.Allows(kind) })
}
