package scenario

import "driftlock/clock"

// CheckedWith has what a test has given to a run besides its scenario, as far as a replay could go wrong
// without it. Hosts and users are not in it, because the scenario names them. The zero value is a run of the
// scenario's steps without such options.
type CheckedWith struct {
	Workload       bool     `json:"workload,omitzero"`        // clients ran code of the test
	LockedBy       bool     `json:"locked_by,omitzero"`       // sim.LockedBy
	LockKeys       []string `json:"lock_keys,omitempty"`      // the patterns of simtest.LockKeys
	ForCorrectness bool     `json:"for_correctness,omitzero"` // simtest.ForCorrectness
	LockMayBreak   bool     `json:"lock_may_break,omitzero"`  // simtest.LockMayBreak
	OwnCheck       bool     `json:"own_check,omitzero"`       // the steps have run, and then a check of the test has failed

	// Flags has the names of the test's own flags that were on its command line. Their values may be secrets, so they are not kept.
	Flags []string `json:"flags,omitempty"`
}

// IsZero reports whether nothing is recorded.
func (w CheckedWith) IsZero() bool {
	hasOption := w.LockedBy || len(w.LockKeys) > 0 || w.ForCorrectness || w.LockMayBreak
	return !w.Workload && !hasOption && !w.OwnCheck && len(w.Flags) == 0
}

// SavedWith records the state of a test and of its file when the test saved a failure. The test's settings are those of
// the space of simtest.Check, or of the scenario that the test passed to simtest.Run, before shrinking.
type SavedWith struct {
	File     string         `json:"file,omitzero"`  // a checksum of the file's own scenario
	Given    string         `json:"given,omitzero"` // a checksum of the scenario that the test passed to Run
	Factor   string         `json:"factor,omitzero"`
	Buffer   clock.Duration `json:"buffer,omitzero"`
	TTL      clock.Duration `json:"ttl,omitzero"`       // 0: the test leaves the TTL to its space
	DriftPPM int64          `json:"drift_ppm,omitzero"` // the bound on the clocks; 0: none, or not known
}
