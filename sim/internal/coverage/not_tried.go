package coverage

import (
	"strings"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/goruntime/fullmode"
)

// A pass says nothing about faults that its runs didn't have. This file writes the row of the full summary that lists them,
// mostly with the setting that adds them:
//
//	Not tried: restarts, shutdowns and recovery after faults (sim.Service)
//	           on a holder: suspend, server-crash

// A notTriedRow has the kind of test, and what its runs have had.
type notTriedRow struct {
	skipped      prose.Remarks  // what the search has left out of its own plan
	holderFaults map[string]int // by class of faults: the scenarios in which it has affected a holder
	notSimulated []string       // Redis commands that the test allows all the same

	runsCode         bool // the clients ran the test's code, and no scripted steps
	isService        bool // the space is sim.Service
	isFullSimulation bool // package time follows the simulated clocks
	isInSuite        bool // the user can't change the space
	lacksSuspends    bool // the space is a service without suspends
	pausesWrites     bool // the test has the option simtest.ForCorrectness
	isTame           bool // the space leaves out the faults that no lock tolerates

	hasLeases, mayLock bool // a known lock was granted; or the code at least seems to have a lock
	usesRedis          bool // a client has sent something to a Redis server, if only by p.Lock
	sendsCommands      bool // the code has done so by itself
}

func newNotTriedRow(c *Coverage) notTriedRow {
	return notTriedRow{
		skipped: skippedRuns(c), holderFaults: c.Injected, notSimulated: c.Allowed,
		runsCode: c.Code, isService: c.Service, isFullSimulation: c.OnMachines, isInSuite: c.IsInSuite,
		lacksSuspends: c.LacksSuspends, pausesWrites: c.Marks.Correctness, isTame: c.Withstood,
		hasLeases: c.Grants > 0, mayLock: c.mayLock(),
		usesRedis: c.Traffic.UsedRedis > 0, sendsCommands: c.Traffic.Commands > 0,
	}
}

func (n notTriedRow) lines() prose.Remarks {
	r, missed := n.skipped, n.missedFaults()
	r.AddIf(n.runsCode && !n.isService, "restarts, shutdowns and recovery after faults (sim.Service)")
	r.AddIf(n.hasLeases && len(missed) > 0, "on a holder: %s", strings.Join(missed, ", "))
	r.AddIf(n.lacksSuspends, "suspends, during which the monotonic clock stops%s", prose.If(!n.isInSuite, ` (With("suspend"))`))
	if n.runsCode {
		r.AddIf(n.mayLock && !n.pausesWrites, "a pause between the last check and a write (simtest.ForCorrectness)")
		r.AddIf(!n.isFullSimulation, "drift of package time%s (%s)",
			prose.If(n.isService, ", preemptions, and readings that differ within one instant"), fullmode.Import)
		r.AddIf(n.isService && n.isFullSimulation, "preemptions at atomics (package sync/atomic)")
	}
	r.AddIf(n.isTame && n.mayLock && n.usesRedis, "faults that no lock tolerates, such as a server that loses live keys")
	r.AddIf(n.isTame && !n.mayLock && n.sendsCommands, "a server that loses keys and is back at once")
	r.AddIf(len(n.notSimulated) > 0, "commands that are not simulated: %s", strings.Join(n.notSimulated, ", "))
	return r
}

// missedFaults returns the classes of faults that have affected no holder in any run.
func (n notTriedRow) missedFaults() (missed []string) {
	for _, class := range []string{"pause", "suspend", "client-crash", "step", "loss", "partition", "server-crash", "server-step"} {
		isOfUnusedServer := !n.usesRedis && strings.HasPrefix(class, "server-")
		isListedApart := n.isService && class == "suspend" // it has a line of its own
		if n.holderFaults[class] == 0 && !isOfUnusedServer && !isListedApart {
			missed = append(missed, className(class))
		}
	}
	return missed
}

// className names a class of faults for the user. A bare "step" could be one of a run or of a client.
func className(class string) string { return strings.Replace(class, fault.Step, "clock-step", 1) }
