// Package check has no code. Its folders are what simtest.Check does: they choose scenarios, run them, and judge the test.
// The tests in this folder drive the stages together. The name of a test file begins with the stage that it is about,
// or with margin, model (package sim/model), tune (package sim/tune) or run (what code meets within one run).
// Other packages put their few tests with a client of go-redis here, because that adds seconds to compiling each test package.
//
// A call of simtest.Check has five stages. They pass each other an outcome.Outcome, and each imports only those before it:
//
//	report     the text of a failure
//	coverage   what a pass has shown, and its warnings
//	judge      runs one scenario, with its reruns
//	search     chooses the scenarios; only it imports aim
//	diagnosis  shrinks and explains a failure
//
// The first two cannot start a run. Four more folders serve the stages:
//
//	aim        the heuristics of the aimed search, and the measurement of margins
//	overrun    finds marked work that outlasts its key
//	checkjob   the record of a search, and the verdict on the test
//	progress   the lines that a long search prints
//
// "The way of one Check" in docs/dev/design.md follows a test through them.
package check
