package space

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Admit returns one of the space's scenarios with an aimed fault more. It fits the length of a pause to
// [Space.Pauses], lets a client that crashes stay down if another goes on, and lengthens the run for the fault unless
// its length is set. Ok is false if the space has no such faults, or if an edit would change the fault.
func Admit(sp Space, sc scenario.Scenario, a scenario.Aimed, at clock.Duration) (_ scenario.Scenario, ok bool) {
	if !sp.allowsAimed(a.Kind) {
		return sc, false
	}
	if isPause(a.Kind) && sp.pauses != nil {
		a.For = min(max(a.For, sp.pauses.low), sp.pauses.high)
	}
	with := sc.Clone()
	with.Aimed = append(with.Aimed, a)
	added := &with.Aimed[len(with.Aimed)-1]
	if a.Kind == scenario.CrashAfter && isHost(&sc, a.On) {
		if added.For = sc.Lock.TTL; !sp.hostsEnd() {
			return sc, false
		}
	}
	if sp.service && !hasSurvivor(&with) {
		if added.For = sc.Lock.TTL; !sp.allows(restartClass) {
			return sc, false
		}
	}
	with = sp.lengthen(with, at+added.For+sc.Lock.TTL)
	faultsEnd := faultsEndOf(&with)
	if sp.service && added.For > 0 {
		added.For = min(added.For, faultsEnd-at-1)
	}
	return with, at < faultsEnd && with.Check() == nil && sp.editsSpare(sc, *added, at)
}

func isPause(k scenario.AimedKind) bool {
	return k == scenario.PauseBefore || k == scenario.PauseBeforeReply
}

// allows reports whether a class of faults can happen.
func (sp *Space) allows(class string) bool {
	return slices.Contains(sp.classes, class) && !slices.Contains(sp.without, class)
}

// allowsEither reports whether one of two classes with the same effect can happen, and the user has ruled out neither.
func (sp *Space) allowsEither(a, b string) bool {
	return (sp.allows(a) || sp.allows(b)) && !slices.Contains(sp.without, a) && !slices.Contains(sp.without, b)
}

func (sp *Space) allowsAimed(kind scenario.AimedKind) bool {
	switch {
	case kind == scenario.CrashAfter:
		return sp.allows("death")
	case kind == scenario.ErrorReply:
		return sp.allows(fault.Loading)
	case kind == scenario.LateRequest, kind == scenario.LateReply:
		return sp.allowsEither("message", "slow")
	case kind.StrikesMessage() && sp.loss != nil:
		return *sp.loss > 0
	case kind.StrikesMessage():
		return sp.allowsEither("message", "loss")
	case sp.pauses != nil:
		return sp.pauses.high > 0
	}
	return sp.allows(fault.Pause)
}

// editsSpare reports whether the edits would leave the ordinary faults alone that an aimed one is like. An edit that
// was written to take out or shorten those knows nothing of aimed faults.
func (sp *Space) editsSpare(sc scenario.Scenario, a scenario.Aimed, at clock.Duration) bool {
	if len(sp.edits) == 0 {
		return true
	}
	sc = sc.Clone()
	if a.Kind.StrikesMessage() {
		return sp.editsSpareMessage(sc, a)
	}
	f := scenario.Fault{Kind: fault.Pause, On: a.On, At: at, For: a.For}
	if a.Kind == scenario.CrashAfter {
		f.Kind = fault.Crash
	} else if a.Kind == scenario.ErrorReply {
		f.Kind, f.On = fault.Loading, sc.Place(0)
	}
	sc.Faults = append(sc.Faults, f)
	edited, _ := sp.edited(sc)
	return slices.Contains(edited.Faults, f)
}

func (sp *Space) editsSpareMessage(sc scenario.Scenario, a scenario.Aimed) bool {
	rule := network.Rule{From: a.On, To: sc.Place(0), Nth: 1, Late: a.For, Drop: a.For == 0}
	path := &sc.Network.Request
	if event.StrikesReply(a.Kind) {
		rule.From, rule.To, path = rule.To, rule.From, &sc.Network.Reply
	}
	if rule.Drop {
		path.LossPPM = 1
	} else {
		path.SlowPPM, path.SlowBy = 1, a.For
	}
	sc.Network.Rules, sc.Aimed = append(sc.Network.Rules, rule), append(sc.Aimed, a)
	edited, _ := sp.edited(sc)
	after := edited.Network.Request
	if event.StrikesReply(a.Kind) {
		after = edited.Network.Reply
	}
	sameOdds := after.LossPPM >= path.LossPPM && after.SlowPPM >= path.SlowPPM && after.SlowBy >= path.SlowBy
	return sameOdds && slices.Contains(edited.Network.Rules, rule) && slices.Contains(edited.Aimed, a)
}
