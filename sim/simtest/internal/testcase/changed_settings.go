package testcase

import (
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/explain/fields"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/text/exchange"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest/internal/savedfile"
	"driftlock/sim/simtest/internal/testenv"
)

// A fix may change the test's settings, and none of its code. For example, a test fails with Factor(0.01), and saves a file
// with that factor. The user changes the test to Factor(0.02). The file would still fail.
//
// So a file records the settings of its test. This file compares those with the test's current settings, for Check and for
// Run. Both then let the current settings decide, and print:
//
//	Changed: since the failure, the test has changed lock.factor from 0.01 to 0.02.

// SettingsOf returns the settings that a saved failure records, given a scenario of its test before any shrinking. HasTTL
// says that the test has chosen the TTL, and hasn't left it to its space.
func SettingsOf(sc sim.Scenario, hasTTL bool) scenario.SavedWith {
	settings := scenario.SavedWith{Factor: sc.Lock.Factor, Buffer: sc.Lock.Buffer, DriftPPM: sc.ClockBound.DriftPPM}
	if hasTTL {
		settings.TTL = sc.Lock.TTL
	}
	return settings
}

// IsSavedByTest reports whether a file is a failure that t has saved, and that nobody has edited. Any other file is an
// experiment of the user, and runs with its own settings.
func IsSavedByTest(t *testing.T, file string, saved sim.Scenario) bool {
	// If a test and its file were renamed, the file's text still has the old name.
	if saved.Name != t.Name() && exchange.Locate(savedfile.Path(file)).Test != t.Name() {
		return false
	}
	if !RecordsSettings(saved) {
		return savedfile.IsSavedFailure(saved)
	}
	return saved.SavedWith.Factor != "" && !fields.IsEdited(saved)
}

// RecordsSettings is false for the file of an earlier release, which lacks the key "saved_with".
func RecordsSettings(saved sim.Scenario) bool { return saved.SavedWith.File != "" }

// SettingsAtFailure returns the settings that a test had when it saved a file. If the file doesn't record them, only its
// factor is known, and the others are taken to be as they are now.
func SettingsAtFailure(saved sim.Scenario, now scenario.SavedWith) scenario.SavedWith {
	if RecordsSettings(saved) {
		return saved.SavedWith
	}
	was := now
	was.Factor = saved.Lock.Factor
	return was
}

// ChangedSettings names the settings that differ, by the paths of a scenario's fields.
func ChangedSettings(was, now scenario.SavedWith) (changes []fields.Field) {
	compare := func(path string, a, b any) {
		if a != b {
			text := func(v any) jsontext.Value { return jsontext.Value(strconv.Quote(fmt.Sprint(v))) }
			changes = append(changes, fields.Field{Path: path, A: text(a), B: text(b)})
		}
	}
	compare("lock.factor", was.Factor, now.Factor)
	compare("lock.buffer", was.Buffer, now.Buffer)
	compare("lock.ttl", ttlText(was.TTL), ttlText(now.TTL))
	compare("clock_bound.drift_ppm", was.DriftPPM, now.DriftPPM)
	return changes
}

func ttlText(ttl clock.Duration) string {
	if ttl == 0 {
		return "any"
	}
	return ttl.String()
}

// ReportPassWithoutFile says that a test has passed its own scenarios in place of the file that the user has chosen. The
// views that the user has asked for, such as the HTML report, show the run o.
func ReportPassWithoutFile(r Replayer, o *outcome.Outcome) {
	r.T.Helper()
	file := r.Invocation.Chosen
	text := "The test no longer has the scenario of " + exchange.ShortName(file) +
		", so it has run as it does under go test. It passes now."
	views := r.Views().Requested(o)
	if !r.Invocation.IsAsked && !testing.Verbose() {
		testenv.Announce(r.T, testenv.Notice(r.Answerer().ChangesRow()+text, views))
	}
	r.T.Log(r.Answerer().Answer(o, nil, file, text+"\n"+views+r.Footer().HTMLRowOfPass(o, file)))
}
