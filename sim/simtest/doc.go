// Package simtest runs property tests of your code in the simulator, with go test. The code runs on several
// simulated machines whose clocks drift, whose messages get lost, and which pause and crash. No real time passes.
// The machines share package variables, unless you pass [OwnVariables].
//
// Begin with [Check] and the space [sim.Service]; docs/tutorial.md walks through such a test. [Run] runs one scenario
// inside a rapid.Check of your own, and [Scenarios], [Rates], [Networks] and [Faults] are generators for it. [Replay]
// runs a scenario file.
//
// [sim.Process] lists the calls that say what must hold. The options are [LockKeys], [ForCorrectness], [Control],
// [MinMargin], [Accept], [AllowCommands] and [AllowErrors]. [Host] and [HTTPHost] add machines that the clients dial.
package simtest
