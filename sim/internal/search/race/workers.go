package race

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
)

// This file lists the races between an action and a background worker, whose calls no action has caused.

// offerWorkers holds up an action until a conflicting call of the background is done.
func (s *Scripter) offerWorkers(at example, own *step) {
	next, _ := slices.BinarySearchFunc(at.background, at.call.at, func(c *call, at clock.Duration) int { return cmp.Compare(c.at, at+1) })
	for _, worker := range at.background[next:min(len(at.background), next+farthestRival)] {
		if !worker.footprint.Conflicts(own.footprint) {
			continue
		}
		at.worker, at.isLikely = worker, own.after(at.call).overwrites(worker.footprint)
		s.offer(inside, "", at, own.Name, worker.behaviour)
		at.isLikely = at.call.footprint.overwrites(worker.footprint)
		if at.call.footprint.Writes() {
			s.offer(straggle, "", at, own.Name, worker.behaviour)
		}
	}
}

// offerBackground offers the candidates at the calls of workers. A call that a poll repeats between two actions counts once.
func (s *Scripter) offerBackground(targetAt func(int) Target, t *trace) {
	isOffered := map[uint64]bool{}
	for i, c := range t.background {
		own, last := workerStep(c, t.background[i+1:]), t.firstAfter(c.at)-1
		if id := hashOf(last, own.behaviour, c.footprint); last >= 0 && !isOffered[id] {
			isOffered[id] = true
			s.offerCall(targetAt, example{trace: t, call: c, own: last, rival: last}, own)
		}
	}
}

// workerStep returns a call of a worker as a step, with the conflicting calls that its client makes straight after it. So the
// read of a sweeper that leads to a delete differs from the many that lead to nothing.
func workerStep(first *call, later []*call) *step {
	own, behaviours := &step{footprint: first.footprint, ids: first.ids, calls: []*call{first}}, []uint64{first.behaviour}
	until := first.done + gap
	for _, c := range later[:min(len(later), farthestRival)] {
		if c.client != first.client || c.at > until {
			continue
		}
		until = c.done + gap
		if c.footprint.Conflicts(first.footprint) {
			own.calls, behaviours = append(own.calls, c), append(behaviours, c.behaviour)
		}
	}
	own.behaviour = hashOf(slices.Compact(behaviours))
	return own
}

// offerRepetition holds up a worker's call while the last action that has written its objects runs again. A worker often acts
// on what has been left alone for a while, so its run may have no later action on those objects.
func (s *Scripter) offerRepetition(at example, own *step) {
	for i, earlier := range slices.Backward(at.steps[:at.own+1]) {
		if earlier.footprint.overwrites(own.footprint.asWrites()) {
			at.own, at.rival = i, i
			s.offerRival(at, own, earlier)
			return
		}
	}
	s.offerCopy(at)
}

// offerCopy lets a newer copy overtake a worker's write, as to a search index. No action writes such an object itself, so
// only an ID that they share ties the write to the action that has led to it.
func (s *Scripter) offerCopy(at example) {
	if at.call.isRead || !at.call.target.Allows(fault.LateRequest) {
		return
	}
	for i, earlier := range slices.Backward(at.steps[:at.own+1]) {
		if earlier.footprint.Writes() && shareAny(earlier.ids, at.call.ids) {
			at.own, at.rival = i, i
			at.isCopy, at.isLikely = true, true
			s.offer(straggle, fault.LateRequest, at)
			return
		}
	}
}
