package checkrun

import (
	"driftlock/sim"
	"driftlock/sim/internal/check/search"
	"driftlock/sim/internal/explain/fields"
	"driftlock/sim/internal/space"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest/internal/reporting"
	"driftlock/sim/simtest/internal/testcase"
)

// A test with Drift(clock.Percent).Factor(0.01) has saved a failure, and its author then changes the space. The file must
// not keep the fixed test red, but should go on being a regression test. So this file decides how it runs:
//
//	Factor(0.012)        with the new factor, and fails, because that is still too small
//	Factor(0.02)         with the new factor, and passes
//	Drift(100*clock.PPM) not at all, because its clocks are beyond the space
//
// A shrunk file may pass with a factor that is too small for other scenarios of the space. So after any such change, the
// whole search follows, also under the file's Replay line.

// settingsOfSpace returns the settings that the saved failures of a space record.
func settingsOfSpace(sp space.Space) scenario.SavedWith {
	return testcase.SettingsOf(search.SimplestScenario(sp), sp.Settings().HasTTL)
}

// An updatedFile is a scenario file, brought into line with the space that its test has now.
type updatedFile struct {
	scenario   sim.Scenario
	changes    []fields.Field // of the test's settings, since it has saved the file
	isRuledOut bool           // the changed space doesn't have the scenario, even with the new factor and buffer
}

// updateFile returns the scenario that a file stands for in the search s. The reporter has the test and its settings.
func updateFile(r reporting.Reporter, s *search.Search, file string, saved sim.Scenario) updatedFile {
	isOwnFailure := testcase.IsSavedByTest(r.T, file, saved) // before shorter pauses make the file look edited
	saved = s.WithAllowedPauses(saved)
	was, now := testcase.SettingsAtFailure(saved, r.Settings), r.Settings
	changes := testcase.ChangedSettings(was, now)
	switch {
	case changes == nil, !isOwnFailure:
		return updatedFile{scenario: saved}
	case !testcase.RecordsSettings(saved) && s.StillHas(saved): // its factor was drawn, and is not the test's choice
		return updatedFile{scenario: saved}
	}

	// A setting that hasn't changed keeps the file's value, which VaryLock may have drawn.
	updated := saved
	if was.Factor != now.Factor {
		updated.Lock.Factor = now.Factor
	}
	if was.Buffer != now.Buffer {
		updated.Lock.Buffer = now.Buffer
	}
	if updated.Check() != nil { // for example, the new buffer leaves nothing of a TTL that shrinking has lowered
		return updatedFile{scenario: saved, changes: changes, isRuledOut: true}
	}
	// Most spaces let clocks drift as much as the factor covers, so a smaller factor rules out the file's clocks.
	uncoversClocks := len(verdict.Assumptions(&updated)) > len(verdict.Assumptions(&saved))
	return updatedFile{scenario: updated, changes: changes, isRuledOut: uncoversClocks || !s.StillHas(updated)}
}
