// Package run has no code. Its folders turn a scenario into a history. These make the run:
//
//	world      the event loop, and the processes of the clients; start here
//	coroutine  the default driver, which runs the code of those processes
//	inject     injects the aimed faults
//	calllog    the stacks and lines of calls and injected faults
//	belief     which locks the processes believe that they hold
//	runner     puts a world together, and starts its runs
//	cluster    the servers, the messages and the faults
//	machine    what a scenario does to each machine
//	queue      the events to come, in order
//	flawed     a lock with bugs that can be switched on, to test the simulator
//	endpoint   what a simulated Redis gets from its machine
//
// These are its input and its output:
//
//	config     the options of a test
//	inputs     the values and actions that a run draws
//	rules      the policy by which a run is judged: rules, excuses and warnings
//	history    the events and calls of a run
//	event      the meaning of their fields
//	callinfo   what a call has read and written, and what became of it
//	holders    what the callers of a lock have seen of their leases
//	notes      what a run tells its judge besides the history
//	simerr     the errors of a run
//
// The rest connect a run with the Go process that it is in: callsite finds the user's code in a stack, debugger stops at a
// step, racedetector tells the race detector of the simulator's order, and fullmode knows whether full simulation is on.
package run
