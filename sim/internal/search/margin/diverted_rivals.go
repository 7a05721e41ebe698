package margin

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/outcome/target"
)

// This file notices a rival that has a choice. The holder of the second slot of a semaphore needs a peer that fills the first.
// When that peer is done, the waiting client takes the first slot, and comes to the second later than it could in production.

// divertsRival reports whether a rival of the last run, which is that of a trial, takes over similar work from another rival.
func (e *trialRunner) divertsRival(s trialResult) bool {
	if e.alone || !e.Work.IsExact {
		return false
	}
	similar := e.work.WorkKind
	similar.IsExact = false
	_, until := e.outage(s.trial)
	earlier := map[string][]int{} // by name, the clients that have done that work before the cut
	for _, m := range e.lastRun.Marks() {
		at, client := clock.Duration(m.At), int(m.Client)
		switch {
		case !isOtherName(similar, m) || at >= until:
		case at <= e.cut()+e.connectTime():
			earlier[m.Name] = append(earlier[m.Name], client)
		case client != e.holder && len(earlier[m.Name]) > 0:
			isNewToIt, wasHolders := !slices.Contains(earlier[m.Name], client), slices.Contains(earlier[m.Name], e.holder)
			if isNewToIt && !wasHolders {
				return true
			}
		}
	}
	return false
}

// isOtherName reports whether a mark is of a kind of work, and has another name.
func isOtherName(kind target.WorkKind, m target.Mark) bool { return kind.Has(m) && m.Work != kind.Work }
