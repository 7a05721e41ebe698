// Package run has no code. Its folders have the data of one run, which the simulator and the code above it share:
//
//	config     the input of a run besides its scenario: the options of a test
//	inputs     the values and actions that a run draws
//	fault      the kinds of fault, and their traits
//	clocks     arithmetic about the clocks of a scenario
//	rules      the policy by which a run is judged: rules, excuses and warnings
//	event      the meaning of the fields of a history's events
//	notes      the output of a run besides its history
//	callsite   finds the user's code in a stack
//	simerr     the errors of a run
//
// A package belongs here if both the simulator and a package of text, check or sweep need it. Of sim it may import only
// plain data, such as scenario and history, so nothing here can start a run.
package run
