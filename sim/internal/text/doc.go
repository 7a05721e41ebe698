// Package text has no code. Its folders choose and word what several reports tell people:
//
//	timeline   the requests of a run in the order in which they took effect, and those that matter for a failure
//	moment     the state of a run at one step or time
//	unfolded   the trace with a line for each event, in which two runs can be compared
//	delays     the late messages and timeouts of a lock, for which a history has no events
//	headline   the first sentence about a run in which no lock was granted
//	advice     the drift factor that some clocks need, and why; where a swept margin is zero
//	prose      the layout of rows, and the spelling of numbers
//
// A package belongs here if the reports of more than one of check, sweep, sim and cmd/replay use it. Nothing here starts a run.
package text
