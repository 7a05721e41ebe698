// Package harness has no code. Its folders lie above the simulator: they choose scenarios, run them, and judge tests and sweeps.
// The tests in this folder drive the stages together.
//
// A call of simtest.Check has six stages, each of which imports only the stages before it:
//
//	outcome    what came of one run
//	report     the text of a failure
//	coverage   what a pass has shown, and its warnings
//	judge      runs one scenario, with its reruns
//	search     chooses the scenarios
//	diagnosis  shrinks and explains a failure
//
// The first three cannot start a run. "The way of one Check" in docs/design.md follows a test through them.
package harness
