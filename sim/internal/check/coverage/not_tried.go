package coverage

import (
	"slices"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/fullmode"
)

// A pass says nothing about faults that its runs didn't have. This file writes the row of the full summary that lists them,
// mostly with the setting that adds them:
//
//	Not tried: restarts, shutdowns and recovery after faults (sim.Service)
//	           these faults on a holder: suspend, a server's crash

// A notTriedRow has the kind of test, and what its runs have had.
type notTriedRow struct {
	skipped      prose.Remarks  // what the search has left out of its own plan
	longerRuns   prose.Remarks  // advice for code whose timers outlast the runs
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
		skipped: skippedRuns(c), longerRuns: newTimeScale(c).advice(), holderFaults: c.Injected, notSimulated: c.Allowed,
		runsCode: c.Code, isService: c.Service, isFullSimulation: c.OnMachines, isInSuite: c.IsInSuite,
		lacksSuspends: c.LacksSuspends, pausesWrites: c.Marks.Correctness, isTame: c.Withstood,
		hasLeases: c.Grants > 0, mayLock: c.mayLock(),
		usesRedis: c.Traffic.UsedRedis > 0, sendsCommands: c.Traffic.Commands > 0,
	}
}

func (n notTriedRow) lines() prose.Remarks {
	r, missed := n.skipped, n.missedFaults()
	r.AddIf(n.runsCode && !n.isService, "restarts, shutdowns and recovery after faults (sim.Service)")
	r.AddIf(n.hasLeases && len(missed) > 0, "these faults on a holder: %s", faultPhrases.Replace(strings.Join(missed, ", ")))
	r = append(r, n.longerRuns...)
	r.AddIf(n.lacksSuspends, "suspends, during which the monotonic clock stops%s", prose.If(!n.isInSuite, ` (With("suspend"))`))
	if n.runsCode {
		r.AddIf(n.mayLock && !n.pausesWrites, "a pause between the last check and a write (simtest.ForCorrectness)")
		r.AddIf(!n.isFullSimulation, `package time did not drift (it does with %s)`, fullmode.Import)
		r.AddIf(n.isService && !n.isFullSimulation,
			`preemptions, and readings that differ within one instant (that import adds them, except at atomics)`)
		r.AddIf(n.isService && n.isFullSimulation, "preemptions at atomics (package sync/atomic)")
	}
	r.AddIf(n.isTame && n.mayLock && n.usesRedis, "faults that no lock tolerates, such as a server that loses live keys")
	r.AddIf(n.isTame && !n.mayLock && n.sendsCommands, "a server that loses keys and is back at once")
	r.AddIf(len(n.notSimulated) > 0, "commands that are not simulated: %s", strings.Join(n.notSimulated, ", "))
	return r
}

// missedFaults returns the classes of faults that have affected no holder in any run.
func (n notTriedRow) missedFaults() []string {
	onHolders := []string{"pause", "suspend", "client-crash", "step", "loss", "partition", "server-crash", "server-step"}
	return slices.DeleteFunc(onHolders, func(class string) bool {
		isOfUnusedServer := !n.usesRedis && strings.HasPrefix(class, "server-")
		isListedApart := n.isService && class == "suspend" // it has a line of its own
		return n.holderFaults[class] > 0 || isOfUnusedServer || isListedApart
	})
}

// faultPhrases puts the classes of faults on a holder into words. A bare "step" could be one of a run or of a client.
var faultPhrases = strings.NewReplacer(
	"server-step", "a step of a server's clock",
	"step", "a step of its clock",
	"server-", "a server's ",
	"client-", "a client's ",
)
