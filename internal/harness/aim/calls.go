package aim

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file strikes each distinct call of a calm run with each fault, in a run of its own. Calls that show up only after
// a fault, such as a retry, are struck in turn.

const (
	// MaxEntries is how many entries about calls are tried for each TTL.
	MaxEntries = 480

	// MaxDepth is how many aimed faults a run may have. Deepen adds one, and lifts each cap but MaxRenewals.
	MaxDepth = 2

	outlastingTTLs = 3 // how long a fault is that outlasts any lease
)

// A callIndex has the distinct calls.
type callIndex struct {
	results map[callID][]history.Result // since beginRun, by site and by stack
	first   []*strike                   // those of the calm runs in which the clients start together
}

// beginRun makes all calls new again.
func (x *callIndex) beginRun() { x.results = map[callID][]history.Result{} }

// isNew notes a call. With byResult, one with another kind of reply is new too.
func (x *callIndex) isNew(id callID, result history.Result, byResult bool) bool {
	results, known := x.results[id]
	if known && (!byResult || slices.Contains(results, result)) {
		return false
	}
	x.results[id] = append(results, result)
	return true
}

// A strike is a target in the search.
type strike struct {
	Target
	scale    *timeScale
	isLast   bool            // the calls that a fault at it brings to light get no faults
	about    Entry           // what its entries have in common
	commits  bool            // a store has committed writes for it
	depth    int             // aimed faults so far
	patience *clock.Duration // how long the code waits for its reply; nil: not known yet; 0: longer than any delay
}

// strikeAt returns the nth call of a run as a target.
func (r *Run) strikeAt(n int, id callID, scale *timeScale) *strike {
	about := Entry{Subject: Call, Name: id.String(), Call: id.hash()}
	return &strike{Target: r.target(n), scale: scale, about: about, commits: r.Notes.Call(n).Commits}
}

// planCalls plans the faults at the new calls of a run, which has so many aimed faults.
func (s *Search) planCalls(r *Run, scale *timeScale, t tier, depth int) {
	for n := range r.History.Calls {
		c := &r.History.Calls[n]
		if !isStrikable(r.History, c) {
			continue
		}
		id := s.explorer.withKnownKey(r, r.idOf(n))
		id.mayBeLost = s.mayLose(c)
		if event.IsPing(c) { // a pool makes one before any statement, and hides its failure
			id = callID{name: c.Name, site: event.Callee(r.History, c).Name}
		}
		newSite := scale.calls.isNew(id.bySite(), c.Result, depth == 0)
		newStack := scale.calls.isNew(id.byStack(), c.Result, false)
		if !newSite && !newStack {
			continue
		}
		target := r.strikeAt(n, id, scale)
		target.depth = depth
		if t == callsTogether {
			scale.calls.first = append(scale.calls.first, target)
			s.planOutages(target)
		}
		switch {
		case depth >= s.Depth():
			s.postpone(new(target.about), TooDeep, func() { s.planFaults(target, callsAfterFaults, anyKind) })
		case newSite:
			s.planFaults(target, t, anyKind)
		case t == callsTogether:
			s.planFaults(target, callersTogether, anyKind)
		default:
			s.planFaults(target, otherCallers, anyKind)
		}
	}
}

func anyKind(fault.AimedKind) bool { return true }

// planFaults plans each wanted kind of fault that fits a call.
func (s *Search) planFaults(target *strike, t tier, isWanted func(fault.AimedKind) bool) {
	for _, kind := range fault.AimedKinds {
		rank, afterCheck := kind.Rank, s.isAfterCheck(kind, target)
		if target.ToPeer {
			rank = kind.PeerRank
		}
		if rank == 0 || !isWanted(kind) || target.isSpared(kind) || !afterCheck && !s.fits(kind, target) {
			continue
		}
		e := target.about
		e.Fault = kind.Name
		if !afterCheck && !s.settings.AllowsAimed(scenario.AimedKind(kind.Name)) {
			s.ruleOut(&e, kind)
			continue
		}
		s.plan(&e, priority{target.scale.round, t, rank}, func() Reason { return s.strike(&e, target, kind) })
		target.scale.entries++
		s.applyCap(target.scale)
	}
}

// ruleOut ends an entry whose fault the space lacks.
func (s *Search) ruleOut(e *Entry, kind fault.AimedKind) {
	if isAsked := kind.Victim == fault.Receiver && s.settings.Survivors > 0; kind.Lasting == "" || isAsked {
		s.add(e).end(RuledOut)
	} else {
		s.add(e).end(NotAsked)
	}
}

// applyCap drops the least promising entry about a call, if there is one too many.
func (s *Search) applyCap(scale *timeScale) {
	for i := len(s.pending) - 1; i >= 0 && scale.entries > MaxEntries && !s.Lifted; i-- {
		if j := s.pending[i]; j.Subject == Call && j.round == scale.round && j.tier != outages {
			s.drop(j, Capped)
			s.pending = slices.Delete(s.pending, i, i+1)
			scale.entries--
		}
	}
}

// isAfterCheck reports whether a fault is the pause of ForCorrectness.
func (s *Search) isAfterCheck(kind fault.AimedKind, t *strike) bool {
	return s.Rules.Correctness && kind.Moment == fault.BeforeCall && event.IsWork(t.Name)
}

// fits reports whether a kind of fault may be aimed at a call. A pause just before work comes after the code's last
// check, which only ForCorrectness blames. Any Redis command may be such work. So tests of older spaces get a pause
// before one only if it is about a lock, or if their space could as well deliver it late. A request to
// another client is work.
func (s *Search) fits(kind fault.AimedKind, t *strike) bool {
	switch {
	case !event.IsRequest(&t.Call):
		return kind.Like == fault.Crash
	case kind.Victim == fault.Connection:
		isSilent := func(a scenario.Aimed) bool { return a.Kind == fault.Silence }
		return s.settings.IsService && event.IsMessage(&t.Call) && !slices.ContainsFunc(t.in.Aimed, isSilent)
	case kind.Victim == fault.Receiver:
		const smallestQuorum = 2
		clients := len(t.in.Clients) - len(t.in.Hosts())
		return s.settings.IsService && t.receiver != nil && clients > cmp.Or(s.settings.Survivors, smallestQuorum)
	case kind.Victim == fault.Write:
		return s.mayLose(&t.Call)
	case kind.Victim == fault.Commit:
		return t.commits && rules.Recovery.In(&t.in)
	case kind.Lengths == fault.Tolerated:
		return rules.ToleratedDelays.In(&t.in)
	case kind.Victim == fault.Server:
		return rules.Recovery.In(&t.in) // no other space has such errors
	case kind.Moment != fault.BeforeCall:
		return true
	case t.ToPeer:
		return s.Rules.Correctness
	case rules.PauseBeforeAnyCommand.In(&t.in), !t.IsCommand(), s.Rules.IsLockKey(t.Key):
		return true
	}
	_, mayBeLate := s.aimed(t.in, &t.Target, fault.LateRequest, t.in.Lock.TTL)
	return mayBeLate
}

// aimed returns a scenario with a further fault at a target, if the space has that.
func (s *Search) aimed(sc scenario.Scenario, t *Target, kind string, lasts clock.Duration) (_ scenario.Scenario, ok bool) {
	return space.Admit(s.Space, sc, t.Aim(scenario.AimedKind(kind), lasts), t.at())
}

// strike strikes a call with a kind of fault.
func (s *Search) strike(e *Entry, t *strike, kind fault.AimedKind) Reason {
	if kind.Victim == fault.Write {
		return s.failOver(e, t)
	}
	alone := func(lasts clock.Duration) (scenario.Scenario, bool) {
		return s.aimed(t.in, &t.Target, kind.Name, lasts)
	}
	if s.isAfterCheck(kind, t) {
		alone = func(lasts clock.Duration) (scenario.Scenario, bool) { return t.AfterCheck(lasts, t.in.Lock.TTL) }
	}
	why := s.tryLengths(e, t, kind.Lengths, alone)
	if kind.Victim != fault.Request || kind.Drops() || !t.ToPeer || t.isOfUser() || why != Done {
		return why
	}
	// The sender of a late request is paused too. Otherwise it may well wait, and renew its lock meanwhile.
	why = s.tryLengths(e, t, fault.Outlasting|fault.UntilRival, func(lasts clock.Duration) (scenario.Scenario, bool) {
		sc, ok := alone(lasts)
		if !ok {
			return sc, false
		}
		return s.aimed(sc, &t.Target, fault.PauseBeforeReply, lasts)
	})
	if why == OutOfTime {
		return why
	}
	return Done
}
