package margin

import (
	"slices"

	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file leaves a holder just enough voters. With one to spare, a late reply shows nothing, because another takes its
// place.

// voters returns the machines whose votes the holder may ask for, if there are several, and how many of them have
// answered by the time it works. Those come first.
func (b *baseline) voters() (answered int, most []int) {
	byStack := map[uint64][]int{}
	for _, q := range b.answeredBy(b.workBegins + b.connectTime()) {
		if q.callee >= 0 && !slices.Contains(byStack[q.id.Stack], q.callee) {
			byStack[q.id.Stack] = append(byStack[q.id.Stack], q.callee)
		}
		if len(byStack[q.id.Stack]) > len(most) {
			most = byStack[q.id.Stack]
		}
	}
	slices.Sort(most)
	answered = len(most)
	if len(most) > 0 && !b.sc.Clients[most[0]].Host { // it may have given up on a slower peer
		hasAnswered := func(peer int) bool { return slices.Contains(most, peer) }
		most = append(most, slices.DeleteFunc(target.Rivals(&b.sc, b.holder), hasAnswered)...)
	}
	if len(most) < 2 {
		return 0, nil
	}
	return answered, most
}

// withBareMajority returns the baseline in which the holder reaches just enough voters, from its grant on. Then each reply
// counts, and so does each vote. It returns nil if the holder works only with all of them.
func (v *env) withBareMajority(b *baseline) *baseline {
	_, voters := b.voters()
	grant, ok := b.grant()
	if !ok || len(voters) == 0 || !v.settings.Allows("partition") {
		return nil
	}
	majority := len(voters)/2 + 1
	if isPeer := !b.sc.Clients[voters[0]].Host; isPeer { // the holder votes too
		majority = (len(voters) + 1) / 2
	}
	for needed := majority; needed < len(voters); needed++ {
		cut := network.Cut{From: []string{b.sc.Clients[b.holder].Name}, At: grant.firstSent, Refuse: true}
		cut.For = target.FaultsEnd(&b.sc) - cut.At
		for _, voter := range voters[needed:] {
			cut.To = append(cut.To, b.sc.Clients[voter].Name)
		}
		r := v.try(v.Admit(b.sc, func(sc *scenario.Scenario) { sc.Network.Cuts = append(sc.Network.Cuts, cut) }))
		if bare := baselineOf(r, b.work.WorkKind, b.holder); bare != nil {
			bare.alone, bare.lateStarters, bare.unreachableVoters = b.alone, b.lateStarters, cut.To
			return bare
		}
	}
	return nil
}
