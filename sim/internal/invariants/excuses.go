package invariants

import (
	"slices"
	"time"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file decides whether the history of a run excuses what would be a violation. Say that c1 releases its lock at 5s, but
// server B still has the key at 9s. That is a leftover-key, unless c1's SET reached B only after c1 had given up on it: no
// client can delete a key that isn't there yet. Package rules names each excuse, and lists the invariants that it covers.

// A suspect is what would be a violation, unless an excuse applies. Each invariant sets the fields that it needs.
type suspect struct {
	client      int16
	from, until int64        // in true time
	sections    [2]*Lease    // that overlap at from
	key         *KeyLifetime // that is left over
	runs        [2]jobRun    // of one tick of a scheduled job

	checker *Checker // has the history and its scenario; isExcused sets it
}

var excuses = []struct {
	rules.Excuse
	applies func(*suspect) bool
}{
	{rules.SkewedTicks, (*suspect).hasSkewedTicks},
	{rules.PausedSection, func(s *suspect) bool { return s.checker.pauses.times(s.sections).Contains(s.from) }},
	{rules.PausedOverrun, (*suspect).wasJustPaused},
	{rules.SectionAfterEnd, func(s *suspect) bool { return s.from >= int64(s.checker.sc.Until) }},
	{rules.HostShutdown, func(s *suspect) bool { return s.checker.sc.Clients[s.client].Host }},
	{rules.DelayedShutdown, (*suspect).wasHeldUp},
	{rules.OwnRetries, func(s *suspect) bool { return s.checker.keys[s.key.set.Key].ownRedlock }},
	{rules.RestoredKey, func(s *suspect) bool { return s.key.set.Kind == history.Holds }},
	{rules.LateSet, (*suspect).wasSetLate},
	{rules.ProgramEnded, (*suspect).hasProgramEnded},
}

// isExcused reports whether an excuse for an invariant applies.
func (c *Checker) isExcused(inv scenario.Invariant, s suspect) bool {
	s.checker = c
	for _, x := range excuses {
		if x.Covers(inv) && x.applies(&s) {
			return true
		}
	}
	return false
}

// assumptionExcuses has the excuse that each unmet assumption gives.
var assumptionExcuses = [...]rules.Excuse{
	TooMuchDrift: rules.TooMuchDrift, LostKeys: rules.LostKeys, ClockJump: rules.ClockJump,
	StoppedClock: rules.StoppedClock, SharedServer: rules.SharedServer, LostFence: rules.LostFence,
}

// Explained reports whether one of the unmet assumptions excuses a violation of an invariant. If none does, it is a bug.
func Explained(inv scenario.Invariant, unmet []Assumption) bool {
	return slices.ContainsFunc(unmet, func(a Assumption) bool { return assumptionExcuses[a].Covers(inv) })
}

// hasSkewedTicks reports whether two runs of a job could not know that they had the same tick: their wall clocks were a whole
// period apart, or the job takes only a plain lock.
func (s *suspect) hasSkewedTicks() bool {
	ahead := func(r jobRun) int64 { return s.checker.clients[r.Client].Wall.At(r.due.At) - r.due.At }
	step := s.runs[0].step
	return step.Plain || time.Duration(ahead(s.runs[0])-ahead(s.runs[1])).Abs() >= time.Duration(step.Every)
}

// wasJustPaused reports whether the client is paused, or was paused less than a TTL ago.
func (s *suspect) wasJustPaused() bool {
	sc := s.checker.sc
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
		if f.On != sc.Clients[s.client].Name || !fault.Of(f.Kind).ExcusesHolder() {
			return false
		}
		return int64(f.At) <= s.from && s.from <= int64(f.At+f.For+sc.Lock.TTL)
	})
}

// wasSetLate reports whether the request that set the key arrived after the client had given up on it, or arrived twice.
func (s *suspect) wasSetLate() bool {
	c, set := s.checker, &s.key.set
	if gaveUp := c.request(history.GaveUp, set); gaveUp != nil && gaveUp.At <= s.key.From {
		return true
	}
	sent, m := c.request(history.Sent, set), event.MessageOf(set)
	message := network.Message{Client: int(m.Client), Node: int(m.Server), Nth: m.Number}
	return sent != nil && c.network().Send(sent.At, message).Again > 0
}

// hasProgramEnded reports whether the client's program has exited in the meantime. That counts only if a program may end
// while its machine goes on: in a service, which has shutdowns, or if a client comes back from a crash.
func (s *suspect) hasProgramEnded() bool {
	c := s.checker
	comesBack := func(m node.Machine) bool { return len(m.Down) > 0 && m.Down[0].To != scenario.Never }
	if c.sc.Service == nil && !slices.ContainsFunc(c.clients, comesBack) {
		return false
	}
	return slices.ContainsFunc(c.lives, func(e *history.Event) bool {
		isMeanwhile := s.from <= e.At && e.At <= s.until
		return isMeanwhile && e.Client == s.client && c.exits(e)
	})
}

// wasHeldUp reports whether a fault of the client, or of a machine that it talks to, may have kept its code waiting in the
// meantime. A message that was lost earlier has silenced its connection, so that counts too.
func (s *suspect) wasHeldUp() bool {
	sc := s.checker.sc
	clients, servers := sc.Machines()
	ownMachine, peers := int16(sc.PlaceOf(int(s.client))), map[string]bool{}
	for _, e := range s.checker.h.All {
		involvesClient := e.Client == s.client || e.Node == ownMachine
		if e.At > s.until || !involvesClient {
			continue
		}
		if e.Kind == history.Carried {
			peers[clients[e.Client]], peers[sc.Place(int(e.Node))] = true, true
		}
		if s.isLostOrSlow(&e) {
			return true
		}
	}

	client := clients[s.client]
	return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
		isInvolved := f.On == client || peers[f.On] || slices.Contains(servers, f.On)
		if !isInvolved || f.Kind == fault.Shutdown {
			return false
		}
		ends := int64(f.At + f.For)
		if f.Kind == fault.Crash && f.On != client && peers[f.On] {
			ends = f.End() // the peer may be down for good
		}
		return int64(f.At) <= s.until && s.from <= ends
	})
}

// isLostOrSlow reports whether an event is a message that never arrives, or that is still on its way in the meantime and
// takes more than a hundredth of that time. The usual latency must be no excuse.
func (s *suspect) isLostOrSlow(e *history.Event) bool {
	switch e.Kind {
	case history.Dropped:
		return true
	case history.Sent, history.Answered, history.Carried:
		return event.NeverArrives(e) || event.Arrival(e) > max(s.from, e.At+(s.until-s.from)/100)
	}
	return false
}
