package judge

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/internal/model/settings"
	"driftlock/sim/history"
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
		scenario.LostReply, scenario.LostRequest, scenario.LateRequest, scenario.ErrorReply,
	}
	peerKinds = [len(aimedKinds)]scenario.AimedKind{
		scenario.LateRequest, scenario.LostReply, scenario.CrashAfter,
		scenario.LostRequest, scenario.PauseBeforeReply, scenario.PauseBefore, scenario.ErrorReply,
	}
)

// aimCoverage is what the aimed search has done.
type aimCoverage struct {
	runs, calls, faults int
	ruledOut            []string // kinds of fault that the space does not allow
	leftOut             []string // calls that met none
	outOfTime           bool

	margin     *margin // the least
	noMargin   noMargin
	unmeasured []string // other work than the first, and renewals, each with the reason
}

// An aimer is one aimed search.
type aimer struct {
	*Search
	goOn    func() bool
	queue   []queued
	seen    map[callID][]history.Result
	met     map[callID]bool             // those that a fault has struck
	allowed map[scenario.AimedKind]bool // of those that were wanted

	failed  *Outcome // the first failure
	lastRun *Outcome // valid until the next

	// The calm runs show these.
	seesMarks  bool
	seesPeers  bool            // clients send requests to each other
	isBusy     bool            // the code sends so many requests that it seems to retry at once
	longestTTL clock.Duration  // of the keys that are set as locks are
	renewed    []rules.Renewal // one of each sort of key that is renewed again and again
}

type queued struct {
	target
	depth int // aimed faults so far
}

func (s *Search) newAimer(goOn func() bool) *aimer {
	return &aimer{
		Search: s, goOn: goOn,
		seen: map[callID][]history.Result{}, met: map[callID]bool{}, allowed: map[scenario.AimedKind]bool{},
	}
}

// Aim makes the aimed search, for as long as goOn says. It returns the first failure, or nil.
func (s *Search) Aim(goOn func() bool) *Outcome {
	if !s.code {
		return nil
	}
	a := s.newAimer(goOn)
	for _, phase := range []struct {
		wanted bool
		run    func()
	}{
		{true, a.runCalmly},
		{true, a.strikeAll},
		{true, a.stepBySkew},
		{s.Has(rules.LeaseEdge), a.aimAtEdges},
		{s.Has(rules.RenewedKeys), a.outlastRenewedKeys},
	} {
		if phase.wanted && a.failed == nil {
			phase.run()
		}
	}
	return a.failed
}

// runCalmly makes the calm runs, and queues their calls.
func (a *aimer) runCalmly() {
	for _, clocks := range a.offsets() {
		together := func() scenario.Scenario { return a.calmWith(clocks, 0) }
		inTurns := func() scenario.Scenario { return a.inTurns(clocks) }
		for i, draw := range []func() scenario.Scenario{together, inTurns} {
			if !a.mayGoOn() {
				return
			}
			o := a.judgeFitted(draw, Aimed)
			if a.note(o); a.failed != nil {
				return
			}
			if i == 0 || rules.LateRivals.In(&o.Scenario) {
				clear(a.seen) // with rivals that come later, the same fault has other effects
			}
			a.queueCalls(o, 0)
			if a.observe(o); i == 0 {
				a.Coverage.noteCalmExit(o)
			}
		}
	}
}

// observe notes what a calm run shows about the code.
func (a *aimer) observe(o *Outcome) {
	const manyCalls = 5000
	if o.Failed() {
		return
	}
	h := o.History
	a.isBusy = a.isBusy || len(h.Calls) > manyCalls
	for i := range h.Calls {
		c := &h.Calls[i]
		a.seesMarks = a.seesMarks || event.IsWork(c.Name)
		if to := int(h.Event(c.Step).Node) - h.Scenario.PlaceOf(0); c.ToPeer && to != c.Client {
			a.seesPeers = a.seesPeers || !h.Scenario.Clients[to].Host && !h.Scenario.Clients[c.Client].Host
		}
	}
	for _, ttl := range o.Verdict.TTLs {
		a.longestTTL = max(a.longestTTL, min(clock.Duration(ttl), scenario.MaxSpan/100))
	}
	a.noteRenewals(o)
}

// mayGoOn reports whether there is time for another run. A violation does not end a measurement, which its report needs.
func (a *aimer) mayGoOn() bool {
	if a.failed != nil && a.failed.Failure != Violated {
		return false
	}
	a.Coverage.aimed.outOfTime = a.Coverage.aimed.outOfTime || !a.goOn()
	return !a.Coverage.aimed.outOfTime
}

// run judges a scenario, if there is one. It returns nil unless the run has a history.
func (a *aimer) run(sc scenario.Scenario, ok bool) *Outcome {
	if a.lastRun = nil; !ok || !a.mayGoOn() {
		return nil
	}
	o := a.Judge.Judge(sc, Aimed).Final
	if a.note(o); o.History != nil {
		a.lastRun = o
	}
	return a.lastRun
}

// note counts a run, and keeps the first failure.
func (a *aimer) note(o *Outcome) {
	if a.failed != nil {
		return
	}
	if a.Coverage.addAimed(a.Judge, o); o.Failed() && !o.HasMismatchedTTL() {
		a.failed = o
	}
}

// admit returns a changed copy of a scenario, and whether that is still of the space.
func (a *aimer) admit(sc scenario.Scenario, change func(*scenario.Scenario)) (_ scenario.Scenario, ok bool) {
	changed := sc.Clone()
	change(&changed)
	return changed, changed.Check() == nil && space.Contains(*a.space, changed, sc)
}

// together is a calm scenario in which few clients compete from the start.
func (a *aimer) together() scenario.Scenario { return a.calm(1, 2) }

// inTurns is a calm scenario with as many clients as there may be. Where they can start late, each does so after the
// lock of the one before has expired, so that even a rival that asks only once can get it.
func (a *aimer) inTurns(clocks settings.Clocks) scenario.Scenario {
	sc := a.draw(extreme{calmest{scenario.MaxMachines}, clocks})
	sc.Seed = 2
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
		if !isStrikable(o.History, c) {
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
func (a *aimer) strikeAll() {
	for depth, begin := 0, 0; depth < maxDepth; depth++ {
		wave := a.queue[begin:min(len(a.queue), maxTargets)]
		begin += len(wave)
		for i := range aimedKinds {
			for _, t := range wave {
				kind := aimedKinds[i]
				if t.call.ToPeer {
					kind = peerKinds[i]
				}
				if a.strike(t, kind); a.failed != nil {
					return
				}
			}
		}
	}
	a.sumUp()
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
func (a *aimer) strike(t queued, kind scenario.AimedKind) {
	ttl := t.in.Lock.TTL
	if kind == scenario.PauseBefore && a.rules.Correctness && event.IsWork(t.call.Name) {
		variant := func(lasts clock.Duration) (scenario.Scenario, bool) { return t.afterCheck(lasts, ttl) }
		a.tryLengths(t, variant, rivalMoments, pauseTTLs*ttl)
		return
	}
	if !a.fits(kind, &t.target) {
		return
	}
	variant := func(lasts clock.Duration) (scenario.Scenario, bool) {
		sc, ok := space.Admit(*a.space, t.in, t.aim(kind, lasts), clock.Duration(t.call.At))
		a.allowed[kind] = a.allowed[kind] || ok
		return sc, ok
	}
	switch kind {
	case scenario.CrashAfter, scenario.LostRequest, scenario.LostReply:
		a.tryLengths(t, variant, nil, 0)
	case scenario.ErrorReply:
		a.tryLengths(t, variant, endOfRetries, ttl/2)
	case scenario.PauseBeforeReply: // a short one trips no timeout, and the code goes on with less time than it thinks
		a.tryLengths(t, variant, rivalMoments, pauseTTLs*ttl, ttl/4)
	default:
		a.tryLengths(t, variant, rivalMoments, pauseTTLs*ttl)
	}
	if kind == scenario.LateRequest && t.call.ToPeer {
		a.tryLengths(t, a.lateAndPaused(t, variant), rivalMoments, pauseTTLs*ttl)
	}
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
	case kind == scenario.ErrorReply:
		return !t.call.ToPeer && a.settings.Allows(fault.Loading)
	case kind == scenario.PauseBefore && t.call.ToPeer:
		return a.rules.Correctness
	case kind != scenario.PauseBefore, rules.PauseBeforeAnyCommand.In(&t.in), !t.call.IsCommand(), a.rules.IsLockKey(t.call.Key):
		return true
	}
	_, mayBeLate := space.Admit(*a.space, t.in, t.aim(scenario.LateRequest, t.in.Lock.TTL), clock.Duration(t.call.At))
	return mayBeLate
}
