package coverage

import (
	"fmt"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/run/rules"
)

// A test of a lock should fail if the lock is taken away. The negative control tries that: it repeats some runs with a
// Redis server for each client, so that every client gets the lock at once. Say the clients also share a sync.Mutex,
// which real machines can't. The test then passes the control too, and fails with "nothing could have noticed a broken
// lock".
//
// Package search makes those runs. This file says what they have shown.

var controlAnalyzer = analyzer{warnings: (*Coverage).controlWarnings}

type skippedControl struct {
	LacksControl bool `json:"lacks_control,omitzero"` // a shard should have had a control, but has seen no lock in Redis
}

// controlRuns are added by package search, which makes them.
type controlRuns struct {
	Controls     int    `json:"controls,omitzero"`      // runs of the negative control
	Noticed      string `json:"noticed,omitzero"`       // how the test noticed in one of them
	ControlError string `json:"control_error,omitzero"` // how one of them has failed for another reason
}

// LocksElsewhere reports whether the clients call only hosts, fakes or each other, so that the control cannot part them.
func (e *Evidence) LocksElsewhere() bool {
	return e.Traffic.UsedRedis == 0 && e.Traffic.ownRequests() > 0
}

// mayRestOnStore reports whether a store may be what keeps the clients apart: the test checks it, or Redis has had no lock.
func (e *Evidence) mayRestOnStore() bool {
	return e.Reach.UsedStore != "" && (e.Reach.ReadsStore || len(e.Locks.Candidates) == 0)
}

// missedControl reports whether the code marks its work, and the test has not noticed that its lock was taken away.
func (e *Evidence) missedControl() bool {
	return e.Control.Controls > 0 && e.Marks.HasMarks() && e.Control.Noticed == "" && !e.LocksElsewhere() && !e.mayRestOnStore()
}

func controlFailed(e *Evidence, _ Claim) *Inconclusive {
	return because(e.missedControl() && e.Control.ControlError != "", "the negative control could not be checked",
		e.ifMute()+"Each client had servers of its own in the control, and "+e.Control.ControlError+
			"\nIf the code cannot run like that, pass the option simtest.Control(false).")
}

func controlPassed(e *Evidence, _ Claim) *Inconclusive {
	return because(e.missedControl(), "nothing could have noticed a broken lock", fmt.Sprintf("%sThe test also passed %d runs "+
		"of a negative control, in which each client had servers of its own.\n%s", e.ifMute(), e.Control.Controls, e.likelyReasons()))
}

// likelyReasons says why a test may not notice that its lock is gone.
func (e *Evidence) likelyReasons() string {
	general := `The likely reasons:
  - What keeps the clients apart is not in Redis, such as a sync.Mutex or a
    package variable. Simulated machines share those, and real ones do not:
    see simtest.OwnVariables.
  - Each client has a key, a section or a resource of its own.
  - Only one client ever works, or no more than p.CriticalUpTo allows.
  - The work takes no simulated time.
  - The resource protects itself, as by compare-and-set.
`
	if e.Traffic.Requests > 0 {
		general += "  - A handler uses p.Resource on another goroutine, without the request's context.\n"
	}
	general += "If the code is meant to be safe without a lock in Redis, pass the option simtest.Control(false)."
	if s := e.firstOf(guesses, CodeIsCorrect, false); s != nil && e.Traffic.Commands+len(e.Locks.Candidates) > 0 {
		return "Besides, " + s.What + ". " + s.Advice + "\n" + general
	}
	return general
}

// controlWarnings say that the control has shown nothing at all.
func (c *Coverage) controlWarnings() (w Warnings) {
	const noControl = "The negative control could not take the lock away, %s. To see that the test can fail, break the lock " +
		"once. The option simtest.Control(false) silences this."
	lacksControl := c.SkippedControl.LacksControl && c.LocksElsewhere() && c.mayLock()
	// A margin stands in for the control. If another warning says why there is none, this one would only repeat it.
	work := newWorkTable(c)
	isExplained := c.lacksPartition() || work.warnsOfEachMissingMargin()
	w.AddIf(lacksControl && !work.showsEachLock() && !isExplained, rules.NoControl, noControl,
		whyNoControl(c.Traffic.FakeCalls > 0, c.Peers.CallsPeers))
	isUnnoticed := c.Control.Controls > 0 && c.Marks.HasMarks() && c.Control.Noticed == ""
	w.AddIf(isUnnoticed && c.Reach.UsedStore != "" && !work.showsEachLock(), rules.NoControl, noControl,
		"if that is in "+c.Reach.UsedStore)
	return w
}

func whyNoControl(callsFake, callsPeers bool) string {
	switch {
	case callsFake:
		return "because all clients share the fake"
	case callsPeers:
		return "because the clients grant it to each other. If it is a lease, report each grant with p.Promises (see docs/peers.md)"
	}
	return "because all clients share the host"
}

// summary returns the row "Control". UsedStore names a store or a fake that the code has called, or is "".
func (c *controlRuns) summary(usedStore string) (r prose.Remarks) {
	r.AddIf(c.Noticed != "", "without its lock the test would fail: %s", c.Noticed)
	passed := c.Noticed == "" && c.Controls > 0
	r.AddIf(passed && usedStore == "", "without a lock the test passes too, so it doesn't test the lock")
	r.AddIf(passed && usedStore != "", "with a Redis server for each client the test passes too, so it doesn't test "+
		"a lock there. What %s does to keep them apart was not taken away", usedStore)
	return r
}
