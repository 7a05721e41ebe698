package reporting

import (
	"errors"
	"fmt"
	"strings"

	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/simtest/internal/rapidx"
	"driftlock/sim/simtest/internal/savedfile"
	"driftlock/sim/simtest/internal/testenv"
)

// Shrinking takes up to 30 s, and the test binary may crash or be killed meanwhile. So a failure is saved twice: as it
// was found,
//
//	TestJob: found a failure in scenario 7. It is saved in testdata/driftlock/TestJob.json. Looking for its cause
//
// and again, in the same file, when it has been shrunk.

// A Saver writes the failures of one test to their files.
type Saver struct {
	in         testenv.Invocation
	label      Label
	footer     Footer
	diagnoser  advise.Diagnoser // checks that the saved file fails too
	isExpected bool             // a suite knows the failure, so it is not saved
}

// isOn reports whether a failing scenario is written to a file.
func (s Saver) isOn() bool { return !rapidx.Flag[bool]("nofailfile") && !s.isExpected }

// savesUnshrunk is false if replay has asked to shrink a file, because that file has the failure already.
func (s Saver) savesUnshrunk() bool { return s.isOn() && s.in.Request.Task != replayproto.Shrink }

// SaveAtOnce saves and names a failure that is still to be shrunk. Where is a phrase such as "in scenario 7", or "".
func (s Saver) SaveAtOnce(sc sim.Scenario, where string) savedfile.File {
	s.in.T.Helper()
	if !s.savesUnshrunk() {
		return savedfile.File{}
	}
	file, _ := savedfile.SaveNew(s.in.T.Name(), s.label.On(sc)) // Save reports an error
	if file.Name != "" {
		found := strings.TrimSpace("found a failure " + where)
		testenv.PrintNow(s.in.T, fmt.Sprintf("%s. It is saved in %s. Looking for its cause", found, file.Name))
	}
	return file
}

// Save saves the scenario of a run in place of an earlier file, which may be zero. It returns the last lines of the report.
// Again is the command that finds the failure without a file.
func (s Saver) Save(
	earlier savedfile.File, o *outcome.Outcome, why *findcause.Explanation, again string,
) (_ savedfile.File, footer string) {
	sc := s.label.On(o.Scenario)
	if !s.isOn() {
		footer = s.footer.views.ofFailure(o, "") + s.footer.HTMLRow(o, again, WithAtFlag(again), why)
		if s.in.IsCI && !s.isExpected {
			footer += s.footer.commands.packedRow(o, sc)
		}
		return earlier, footer + ReplayRow(again)
	}
	file, err := earlier.Replace(s.in.T.Name(), sc)
	if errors.Is(err, savedfile.ErrTooLarge) {
		return earlier, fmt.Sprintf("The scenario is not saved, because %v.\n", err) + ReplayRow(again)
	}
	if err != nil {
		problem := fmt.Sprintf("The scenario could not be saved: %v. This is it:\n%s", err, sc.AppendJSON(nil))
		return earlier, problem + s.footer.commands.packedRow(o, sc) + ReplayRow(again)
	}
	footer = s.footer.OfFile(o, file.Name, why)
	if s.in.Request.Task == replayproto.Shrink && !file.IsNew {
		footer = "Nothing new is saved, because " + file.Name + " has this scenario already.\n" + footer
	}
	text, _ := savedfile.Text(sc) // Replace has had no error
	if problem := s.diagnoser.WhyNotReplayed(o, text); problem != "" {
		footer = fmt.Sprintf("The saved file may not reproduce the failure: %s. To find it again, run: %s\n", problem,
			again) + footer
	}
	return file, footer
}
