package space

// Shrinking makes a failing scenario smaller, but the code under test may rely on what its space promises. Take
//
//	sim.Service().Clients(3, 3).Durable().Pauses(time.Second, 5*time.Second)
//
// Shrinking may remove a pause, or cut it from 4 s to 1 s. It must not cut it to 10 ms, remove the third client, or let the
// server forget its keys. Correct code might fail then, and the report would show a failure that the test never asked about.

import (
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// Contains reports whether a scenario still belongs to a space, after it was derived from the original, which does. It may
// have fewer and smaller faults. It must keep what the setters and the edits have fixed, and for a service the length of
// the run and of its recovery period.
func Contains(sp Space, changed, original scenario.Scenario) bool {
	c := change{space: &sp, now: &changed, was: &original}
	return c.keepsMachines() && c.keepsLock() && c.keepsNetwork() && c.keepsClocks() && c.keepsDurability() &&
		c.keepsPauses() && c.keepsLength() && c.keepsRecovery() && sp.edits.allowChange(changed, original)
}

// A change is a scenario before and after a step such as shrinking. An edit may have put the first one beyond a limit of the
// space. So most methods ask only that the change goes no further beyond it.
type change struct {
	space    *Space
	now, was *scenario.Scenario
}

// keeps reports whether a value is as it was, or the space has not set it.
func keeps[T comparable](isSet bool, now, was T) bool { return !isSet || now == was }

func (c change) keepsMachines() bool {
	fewestNodes, fewestClients := c.space.Fewest()
	return len(c.now.Nodes) >= fewestNodes && len(c.now.Clients)-len(c.now.Hosts()) >= fewestClients
}

func (c change) keepsLock() bool {
	sp, now, was := c.space, c.now.Lock, c.was.Lock
	now.Retry.Outage = was.Retry.Outage // no setter fixes it, and a saved failure keeps its own
	return keeps(sp.ttl != 0, now.TTL, was.TTL) && keeps(sp.retry != nil, now.Retry, was.Retry) &&
		keeps(sp.timeouts != nil, timeouts{now.NodeTimeout, now.GiveUp}, timeouts{was.NodeTimeout, was.GiveUp})
}

func (c change) keepsNetwork() bool {
	keepsPath := func(now, was network.Path) bool {
		return keeps(c.space.latency != nil, now.Delay, was.Delay) && keeps(c.space.loss != nil, now.LossPPM, was.LossPPM)
	}
	return keepsPath(c.now.Network.Request, c.was.Network.Request) && keepsPath(c.now.Network.Reply, c.was.Network.Reply)
}

func (c change) keepsClocks() bool {
	sp := c.space
	if sp.skew != nil && machine.Skew(c.now) > max(*sp.skew, machine.Skew(c.was)) {
		return false
	}
	return sp.step == nil || mostStepped(c.now) <= max(*sp.step+sp.blackout, mostStepped(c.was))
}

func (c change) keepsDurability() bool {
	forgets := func(n scenario.Node) bool { return n.Persistence != node.Always }
	return !c.space.durable || countFunc(c.now.Nodes, forgets) <= countFunc(c.was.Nodes, forgets)
}

func (c change) keepsPauses() bool {
	pauses := c.space.pauses
	if pauses == nil {
		return true
	}
	isTooShort := func(f scenario.Fault) bool { return f.Kind == fault.Pause && f.For < pauses.low }
	isAimedTooShort := func(a scenario.Aimed) bool { return isPause(a.Kind) && a.For < pauses.low }
	return countFunc(c.now.Faults, isTooShort) <= countFunc(c.was.Faults, isTooShort) &&
		countFunc(c.now.Aimed, isAimedTooShort) <= countFunc(c.was.Aimed, isAimedTooShort)
}

func (c change) keepsLength() bool { return keeps(c.space.length != nil, c.now.Until, c.was.Until) }

// keepsRecovery reports whether a service has as much time as before. With less, correct code may not get its work done.
func (c change) keepsRecovery() bool {
	now, was := c.now, c.was
	if now.Service == nil || was.Service == nil {
		return now.Service == was.Service
	}
	return *now.Service == *was.Service && now.Until == was.Until && c.space.disturbances(now) <= c.space.disturbances(was)
}

// disturbances counts what still goes wrong in the recovery period of a scenario. A generated one has nothing of the
// kind, unless an edit has added it.
func (sp *Space) disturbances(sc *scenario.Scenario) int {
	recovery := rules.RecoveryFrom(sc)
	faults := countFunc(sc.Faults, func(f scenario.Fault) bool {
		isDrift := f.Kind == fault.Rate && sp.skew != nil // Skew writes drift as a fault, and drift never ends
		return !isDrift && outlastsFaultPhase(sc, &f)
	})
	deadHosts := countFunc(sc.Aimed, func(a scenario.Aimed) bool { return leavesDown(a) && isHost(sc, a.On) })
	cuts := countFunc(sc.Network.Cuts, func(c network.Cut) bool { return c.For == 0 || int64(c.At+c.For) > recovery })
	lateStarts := countFunc(sc.Clients, func(c scenario.Client) bool { return int64(c.Start) > recovery })
	return faults + deadHosts + cuts + lateStarts + sp.lacking(sc)
}

func countFunc[T any](list []T, matches func(T) bool) (n int) {
	for _, x := range list {
		if matches(x) {
			n++
		}
	}
	return n
}
