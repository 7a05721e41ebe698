package judge

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/arith"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// The aimed search runs the code calmly, notes its distinct calls, and strikes each with each fault in a run of its
// own. Calls that show up only after a fault, such as a retry, are struck in turn.

const (
	maxTargets = 60 // calls that are struck
	maxDepth   = 2  // aimed faults in one run
	pauseTTLs  = 3  // how long a pause or a delay is at first
)

// These are in the order in which they are tried, with the likeliest causes first. The second is for requests between
// machines.
var (
	aimedKinds = [...]scenario.AimedKind{
		scenario.CrashAfter, scenario.PauseBefore, scenario.PauseBeforeReply,
		scenario.LostReply, scenario.LostRequest, scenario.LateRequest,
	}
	peerKinds = [len(aimedKinds)]scenario.AimedKind{
		scenario.LateRequest, scenario.LostReply, scenario.CrashAfter,
		scenario.LostRequest, scenario.PauseBeforeReply, scenario.PauseBefore,
	}
)

// aimCoverage is what the aimed search has done.
type aimCoverage struct {
	runs, calls, faults int
	ruledOut            []string // kinds of fault that the space does not allow
	leftOut             []string // calls that met none
	outOfTime           bool
}

// An aimer is one aimed search.
type aimer struct {
	*Search
	goOn    func() bool
	queue   []queued
	seen    map[callID][]history.Result
	met     map[callID]bool             // those that a fault has struck
	allowed map[scenario.AimedKind]bool // of those that were wanted
}

type queued struct {
	target
	depth int // aimed faults so far
}

// Aim makes the aimed search, for as long as goOn says. It returns the first failure, or nil.
func (s *Search) Aim(goOn func() bool) *Outcome {
	if !s.code {
		return nil
	}
	a := aimer{Search: s, goOn: goOn}
	a.seen, a.met, a.allowed = map[callID][]history.Result{}, map[callID]bool{}, map[scenario.AimedKind]bool{}
	for i, draw := range []func() scenario.Scenario{a.together, a.inTurns} {
		if !goOn() {
			s.Coverage.aimed.outOfTime = true
			break
		}
		o := s.judgeFitted(draw, Aimed)
		if s.Coverage.addAimed(s.Judge, o); o.Failed() && !o.HasMismatchedTTL() {
			return o
		}
		if i == 0 || rules.LateRivals.In(&o.Scenario) {
			clear(a.seen) // with rivals that come later, the same fault has other effects
		}
		a.queueCalls(o, 0)
	}
	return a.strikeAll()
}

// together is a calm scenario in which few clients compete from the start.
func (a *aimer) together() scenario.Scenario { return a.calm(1, 2) }

// inTurns is a calm scenario with as many clients as there may be. Where they can start late, each does so after the
// lock of the one before has expired, so that even a rival that asks only once can get it.
func (a *aimer) inTurns() scenario.Scenario {
	sc := a.calm(2, scenario.MaxMachines)
	late := sc.Clone()
	for i := range late.Clients {
		if !late.Clients[i].Host {
			late.Clients[i].Start = sc.Lock.TTL * clock.Duration(i) * 5 / 4
		}
	}
	if rules.LateRivals.In(&sc) && late.Check() == nil && space.Contains(*a.space, late, sc) {
		return late
	}
	return sc
}

// queueCalls queues the calls of a run that are new. In a calm run, one with another kind of reply is new too.
func (a *aimer) queueCalls(o *Outcome, depth int) {
	if o.Failed() {
		return
	}
	for i := range o.History.Calls {
		c := &o.History.Calls[i]
		strikable := event.IsRequest(c) || event.IsLocal(c.Name)
		if !strikable || c.At >= int64(o.Scenario.Until) || c.Result == history.Postponed {
			continue
		}
		id := idOf(c)
		if results, known := a.seen[id]; !known || depth == 0 && !slices.Contains(results, c.Result) {
			a.seen[id] = append(results, c.Result)
			a.queue = append(a.queue, queued{newTarget(o, i), depth})
		}
	}
}

// strikeAll strikes the calls of the calm runs, and then those that the faults have brought to light.
func (a *aimer) strikeAll() *Outcome {
	for depth, begin := 0, 0; depth < maxDepth; depth++ {
		wave := a.queue[begin:min(len(a.queue), maxTargets)]
		begin += len(wave)
		for i := range aimedKinds {
			for _, t := range wave {
				kind := aimedKinds[i]
				if t.call.ToPeer {
					kind = peerKinds[i]
				}
				if failed := a.strike(t, kind); failed != nil {
					return failed
				}
			}
		}
	}
	a.sumUp()
	return nil
}

// sumUp adds to the coverage which calls and kinds of fault were left out.
func (a *aimer) sumUp() {
	covered := &a.Coverage.aimed
	for _, t := range a.queue {
		if id := idOf(&t.call); !a.met[id] && !slices.Contains(covered.leftOut, id.String()) {
			covered.leftOut = append(covered.leftOut, id.String())
		}
	}
	covered.calls = len(a.met)
	for _, kind := range aimedKinds {
		if allowed, wanted := a.allowed[kind]; wanted && !allowed {
			covered.ruledOut = append(covered.ruledOut, string(kind))
		}
	}
}

// strike strikes a call with a kind of fault, if that fits it.
func (a *aimer) strike(t queued, kind scenario.AimedKind) *Outcome {
	ttl := t.in.Lock.TTL
	if kind == scenario.PauseBefore && a.rules.Correctness && event.IsWork(t.call.Name) {
		variant := func(lasts clock.Duration) (scenario.Scenario, bool) { return t.afterCheck(lasts, ttl) }
		return a.tryLengths(t, variant, pauseTTLs*ttl)
	}
	if !a.fits(kind, &t.target) {
		return nil
	}
	variant := func(lasts clock.Duration) (scenario.Scenario, bool) {
		sc, ok := space.Admit(*a.space, t.in, t.aim(kind, lasts), clock.Duration(t.call.At))
		a.allowed[kind] = a.allowed[kind] || ok
		return sc, ok
	}
	switch kind {
	case scenario.CrashAfter, scenario.LostRequest, scenario.LostReply:
		return a.tryLengths(t, variant, 0)
	case scenario.PauseBeforeReply: // a short one trips no timeout, and the code goes on with less time than it thinks
		return a.tryLengths(t, variant, pauseTTLs*ttl, ttl/4)
	case scenario.LateRequest:
		if failed := a.tryLengths(t, variant, pauseTTLs*ttl); failed != nil || !t.call.ToPeer {
			return failed
		}
		return a.tryLengths(t, a.lateAndPaused(t, variant), pauseTTLs*ttl)
	}
	return a.tryLengths(t, variant, pauseTTLs*ttl)
}

// lateAndPaused also pauses the sender of a late request. Otherwise it may well wait, and renew its lock meanwhile.
func (a *aimer) lateAndPaused(t queued, late variant) variant {
	return func(lasts clock.Duration) (scenario.Scenario, bool) {
		sc, ok := late(lasts)
		if !ok {
			return sc, false
		}
		return space.Admit(*a.space, sc, t.aim(scenario.PauseBeforeReply, lasts), clock.Duration(t.call.At))
	}
}

// fits reports whether a kind of fault may be aimed at a call. A pause just before work comes after the code's last
// check, which only ForCorrectness blames. Any Redis command may be such work. So tests of older spaces get a pause
// before one only if it is about a lock, or if their space could as well deliver it late. A request to
// another client is work.
func (a *aimer) fits(kind scenario.AimedKind, t *target) bool {
	switch {
	case !event.IsRequest(&t.call):
		return kind == scenario.CrashAfter
	case kind == scenario.PauseBefore && t.call.ToPeer:
		return a.rules.Correctness
	case kind != scenario.PauseBefore, rules.PauseBeforeAnyCommand.In(&t.in), !t.call.IsCommand(), a.rules.IsLockKey(t.call.Key):
		return true
	}
	_, mayBeLate := space.Admit(*a.space, t.in, t.aim(scenario.LateRequest, t.in.Lock.TTL), clock.Duration(t.call.At))
	return mayBeLate
}

// A variant returns a scenario with a fault of some length, if there is one.
type variant func(lasts clock.Duration) (_ scenario.Scenario, ok bool)

// tryLengths tries a fault with some lengths, the longest first. If it lasts, its end is aimed too: a long one alone
// finds little, because the rivals are done when it ends.
func (a *aimer) tryLengths(t queued, variant variant, lengths ...clock.Duration) *Outcome {
	for i := 0; i < len(lengths); i++ {
		sc, ok := variant(lengths[i])
		for thirds := clock.Duration(2); i == 0 && !ok && thirds > 0 && lengths[0] > 0; thirds-- { // an edit may cap it
			if sc, ok = variant(lengths[0] * thirds / 3); ok {
				lengths[0] = lengths[0] * thirds / 3
			}
		}
		if !ok {
			continue
		}
		if !a.goOn() {
			a.Coverage.aimed.outOfTime = true
			break
		}
		o := a.Judge.Judge(sc, Aimed).Final
		if a.Coverage.addAimed(a.Judge, o) {
			a.met[idOf(&t.call)] = true
		}
		if o.Failed() && !o.HasMismatchedTTL() {
			return o
		}
		if i == 0 && lengths[0] > 0 {
			lengths = append(lengths, rivalMoments(o, &t.target, lengths[0])...)
		}
		a.queueCalls(o, t.depth+1)
	}
	return nil
}

// rivalMoments returns after how long a fault on a call would end just after a rival has got the lock, and just after
// that rival's next two steps of work.
func rivalMoments(o *Outcome, t *target, longest clock.Duration) (lengths []clock.Duration) {
	const most = 3
	calls, rival := o.History.Calls, -1
	for i := 0; i < len(calls) && len(lengths) < most; i++ {
		c := &calls[i]
		done := o.History.Event(c.Step).At
		if c.Client == t.call.Client || done <= t.call.At || c.Result != history.Succeeded {
			continue
		}
		if rival < 0 && takesLock(o, c) {
			rival = c.Client
		} else if c.Client != rival || event.IsRequest(c) && !c.ToPeer {
			continue
		}
		roundTrip := o.Scenario.Network.Request.Delay.Min + o.Scenario.Network.Reply.Delay.Min
		lasts := clock.Duration(done-t.call.At) + 2*roundTrip + clock.Duration(time.Millisecond)
		if lasts = clock.Duration(arith.RoundUp(int64(lasts), 4)); lasts < longest && !slices.Contains(lengths, lasts) {
			lengths = append(lengths, lasts)
		}
	}
	return lengths
}

// takesLock reports whether a call that has succeeded gave its client a lock, as far as the history shows.
func takesLock(o *Outcome, c *history.Call) bool {
	if !c.IsCommand() {
		return !c.ToPeer && c.Name != scenario.CallExtend && c.Name != scenario.CallRelease
	}
	sent := event.MessageOf(&o.History.All[c.Step-1])
	for _, e := range o.History.All[c.Step:] {
		if m := event.MessageOf(&e); m.Client != sent.Client || m.Number != sent.Number {
			continue
		}
		if e.Kind == history.Executed && e.Status == redlock.Done && node.Acquires(e.Op) {
			return true
		}
		if e.Kind == history.Answered {
			break
		}
	}
	return false
}
