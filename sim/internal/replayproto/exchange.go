// Package replayproto has what replay and a test that it has started say to each other.
package replayproto

import (
	"encoding/json"
	"fmt"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause/fields"
	"driftlock/sim/internal/report/story"
)

// Flag is the flag of a test binary that takes a Request as JSON. A binary that does not know it runs no test.
const Flag = "driftlock.request"

// A Task is the command of replay for which a test is started.
type Task string

const (
	Run    Task = "run"    // report the run and, if a saved failure passes, search near it
	Diff   Task = "diff"   // make that one run, and change no file
	Shrink Task = "shrink" // as Run, but shrink a failure and save the result
)

// A Request asks a test about the scenario that -rapid.failfile names.
type Request struct {
	Task       Task
	Test       string       // is to answer, and not its parent or its subtests
	AnswerFile string       // gets the Answer
	Origin     string       // the file that the user has named, of which the scenario may be a changed copy
	Program    []string     // the words that call replay
	Args       []string     // the arguments with which replay runs the scenario, without views such as --at
	Filter     story.Filter // selects the lines of the trace
}

// An Answer shows that a test has run the scenario. The exit status of go test does not: it is 0 if there is no such test,
// and 1 if the test does not compile.
//
// The test writes the zero Answer before the run, because the run may end the test binary.
type Answer struct {
	Result
	Before  *Result         // for Diff: the last time that the scenario failed in this test; nil: not known
	Text    string          // for people
	Report  json.RawMessage // a Report
	Problem string          // why the test cannot do what was asked, such as to show a step that the run lacks
	Changes []fields.Field  // the settings that the test has changed since it saved the file
	Doubts  []string        // see findcause.DoubtsOfPass
}

// A Result is how a run has ended, and what has happened in it.
type Result struct {
	Failure string // says what has failed; "": the run has passed
	Kind    string // names the failure without its step and its line, which an edit moves
	Trace   string // a line for each event, which begins with its time; only for Diff
}

// FailedOutside marks a result as failed, for a test that has failed although its run has not, or has not said so.
func (r *Result) FailedOutside() {
	r.Failure = "the test has failed outside of the checks of the run"
	r.Kind = r.Failure
}

// ChangesRow returns the row that names Answer.Changes. It is empty if there are none.
func ChangesRow(changes []fields.Field) prose.Row {
	var parts []string
	for _, c := range changes {
		parts = append(parts, fmt.Sprintf("%s from %s to %s", c.Path, strings.Trim(string(c.A), `"`), strings.Trim(string(c.B), `"`)))
	}
	return prose.RowOf("Changed:", prose.If(parts != nil, "since the failure, the test has changed "+strings.Join(parts, ", and ")+"."))
}

// DoubtRows returns the rows for Answer.Doubts, with which an answer begins.
func DoubtRows(doubts []string) (rows prose.Rows) {
	for _, doubt := range doubts {
		rows = append(rows, prose.RowOf("Warning:", doubt))
	}
	return rows
}
