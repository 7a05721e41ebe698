package judge

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file looks for a failure that a run which has passed came close to. A random fault rarely hits the one call at which it
// matters. Say that a scenario pauses c1 for 12s from 3s on, while c1 is idle. The run passes. So it is repeated with the same
// pause just before the reply to c1's SET NX, which finds code that counts its lease from that reply.
//
// The aimed search does the like for its runs without faults, but a bug may need what the code draws with another seed.

// A nearMiss is a run that has passed, with what decides which variants of its scenario are fair to the code.
type nearMiss struct {
	run     *outcome.Outcome
	options *config.Config
	space   *space.Space // of the search, or nil

	canRerunWork bool // the clients run a workload, which keeps no state from one run to the next
}

func (j Judge) nearMiss(o *outcome.Outcome) nearMiss {
	n := nearMiss{run: o, options: &j.config, canRerunWork: j.hasWorkload && !j.SharesState}
	if j.searched.isSet {
		n.space = new(j.Space())
	}
	return n
}

// nearMisses lists the kinds of variant, and the scopes in which each is tried.
var nearMisses = []struct {
	in       []Scope
	variants func(nearMiss) []scenario.Scenario
}{
	{[]Scope{OwnFaults, Drawn}, nearMiss.pausedAfterCheck},
	{[]Scope{OwnFaults, Drawn}, nearMiss.pauseReaimed},
	{[]Scope{OwnFaults}, nearMiss.pauseBeforeWork},
	{[]Scope{OwnFaults}, nearMiss.messageReaimed},
	{[]Scope{AsItIs}, nearMiss.pausedAfterHandshake},
}

// messageReaimed loses or delays one call that may be work, if the network of a generated scenario does that to random
// messages. Chance mostly hits the lock's own messages, or the many calls of a loop.
func (n nearMiss) messageReaimed() (variants []scenario.Scenario) {
	o := n.run
	if !n.canRerunWork || o.Scenario.Source != space.DrawnSource {
		return nil
	}
	targets := firstOfEachKind(o, MayBeWork)
	if len(targets) == 0 {
		return nil
	}
	for _, f := range ByChance(&o.Scenario.Network) {
		t := targets[space.Seeded(o.Scenario.Seed).Int("call of "+string(f.Kind), 0, int64(len(targets)-1))]
		sc := o.Scenario
		sc.Aimed = append(slices.Clip(sc.Aimed), t.Aim(f.Kind, f.For))
		if t.SentAt()+f.For < target.FaultsEnd(&sc) && sc.Check() == nil {
			variants = append(variants, sc)
		}
	}
	return variants
}

// ByChance returns what a network does to random messages, as aimed faults that lack their calls.
func ByChance(n *network.Config) (faults []scenario.Aimed) {
	add := func(p network.Path, lost, late scenario.AimedKind) {
		if p.LossPPM > 0 {
			faults = append(faults, scenario.Aimed{Kind: lost})
		}
		if p.SlowPPM > 0 {
			faults = append(faults, scenario.Aimed{Kind: late, For: p.SlowBy})
		}
	}
	add(n.Request, scenario.LostRequest, scenario.LateRequest)
	add(n.Reply, scenario.LostReply, scenario.LateReply)
	return faults
}

// pausedAfterCheck adds the pause of ForCorrectness to a run's scenario, once for each call of workCalls.
func (n nearMiss) pausedAfterCheck() (variants []scenario.Scenario) {
	o := n.run
	if !n.options.Correctness || !target.HasRivals(&o.Scenario) {
		return nil
	}
	ttl := o.Scenario.Lock.TTL
	if used := o.Verdict.TTLs; len(used) > 0 && !slices.Contains(used, time.Duration(ttl)) { // not drawn for the code
		ttl = min(clock.Duration(slices.Min(used)), scenario.MaxSpan)
	}
	// The pause outlasts the lease by at least one TTL, so that a rival has the time to acquire and to work.
	lasts := ttl * clock.Duration(space.Seeded(o.Scenario.Seed).Int("paused for", 2, 5))
	for _, t := range workCalls(o) {
		if sc, ok := t.AfterCheck(lasts, ttl); ok {
			variants = append(variants, sc)
		}
	}
	return variants
}

// pauseBeforeWork moves the longest pause of a generated scenario to just before the work, if the test claims that the
// work is safe without the lock. A pause at a random time hardly ever hits there.
func (n nearMiss) pauseBeforeWork() (variants []scenario.Scenario) {
	o := n.run
	sc := &o.Scenario
	if !n.options.LetsLockBreak(sc) || space.IsByHand(sc) {
		return nil
	}
	clients, _ := sc.Machines()
	longest := -1
	for i, f := range sc.Faults {
		pausesClient := f.Kind == fault.Pause && slices.Contains(clients, f.On)
		if pausesClient && (longest < 0 || f.For > sc.Faults[longest].For) {
			longest = i
		}
	}
	if longest < 0 {
		return nil
	}
	isWrite := func(c *history.Call) bool {
		if event.BeginsWork(c) && c.Name != scenario.CallSection { // a pause excuses the overlap of a section
			return true
		}
		return len(o.Notes.Asserted) > 0 && MayBeWork(c)
	}
	for _, t := range firstOfEachKind(o, isWrite) {
		variants = append(variants, n.withMovedPause(*sc, longest, t, scenario.PauseBefore)...)
	}
	return variants
}

// pauseReaimed moves a client's pause to the reply of one of its calls. That finds code which counts its validity from
// the reply.
func (n nearMiss) pauseReaimed() []scenario.Scenario {
	o := n.run
	sc := o.Scenario
	pauseOf := func(c *history.Call) int {
		return slices.IndexFunc(sc.Faults, func(f scenario.Fault) bool {
			return f.Kind == fault.Pause && f.On == sc.Clients[c.Client].Name
		})
	}
	t, ok := pickTarget(o, func(c *history.Call) bool {
		if !event.IsRequest(c) || event.StaysOnMachine(o.History, c) || c.Result != history.Succeeded {
			return false
		}
		mayGrantLease := rules.IsService(&sc) || n.options.IsLockKey(c.Key) // in a service, any reply will do
		return mayGrantLease && pauseOf(c) >= 0
	})
	if !ok {
		return nil
	}
	return n.withMovedPause(sc, pauseOf(&t.Call), t, scenario.PauseBeforeReply)
}

// withMovedPause replaces the fault i of a scenario by a pause of the same length that is aimed at a call. It returns
// that one variant, or none.
func (n nearMiss) withMovedPause(sc scenario.Scenario, i int, t target.Target, kind scenario.AimedKind) []scenario.Scenario {
	pause := t.Aim(kind, sc.Faults[i].For)
	if int64(sc.Faults[i].At) < t.At { // without the pause, the call may come earlier
		pause.From = min(pause.From, sc.Faults[i].At)
	}
	sc.Faults = slices.Delete(slices.Clone(sc.Faults), i, i+1)
	if n.space != nil { // an edit may say when pauses are
		if _, ok := space.Admit(*n.space, sc, pause, clock.Duration(t.At)); !ok {
			return nil
		}
	}
	sc.Aimed = append(slices.Clip(sc.Aimed), pause)
	if sc.Check() != nil {
		return nil
	}
	return []scenario.Scenario{sc}
}
