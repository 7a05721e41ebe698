// Package run has no code. Its folders turn a scenario into a history, with a driver from the folder driver:
//
//	world      the event loop, and the processes of the clients; start here
//	cluster    the servers, the messages and the faults
//	inject     injects the aimed faults
//	calllog    the stacks and lines of calls and injected faults
//	belief     which locks the processes believe that they hold
//	machine    what a scenario does to each machine
//	queue      the events to come, in order
//	buggylock  a lock with bugs that can be switched on, to test the simulator
//	endpoint   what a simulated Redis gets from its machine
//
// These are the input and the output of a run, besides its scenario and its history:
//
//	config  the options of a test
//	inputs  the values and actions that a run draws
//	rules   the policy by which a run is judged: rules, excuses and warnings
//	notes   what a run tells its judge
//	simerr  the errors of a run
package run
