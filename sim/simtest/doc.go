// Package simtest runs your code in the simulator from a Go test. It searches for a combination of faults that breaks
// the code, shrinks that to a small scenario, and reports the cause.
//
// # A first test
//
// This lease lasts for 10 seconds, but the work under it takes 12:
//
//	import _ "driftlock/sim/simtest/full" // simulates time, goroutines, randomness and TCP
//
//	func TestExport(t *testing.T) {
//		simtest.Check(t, sim.Service(), func(p *sim.Process) {
//			rdb := simredis.Client(p, "A") // go-redis, connected to the simulated server A
//			if rdb.SetNX(p.Context(), "lock", p.Name(), 10*time.Second).Val() {
//				defer p.Critical("export")() // two clients must never be in here at once
//				p.Sleep(12 * time.Second)    // the bug: the key expires first
//			}
//		})
//	}
//
// The function is the workload. [Check] runs it on several simulated machines at once, called clients, each of which
// stands for one replica of your service. It does so in many scenarios from the space [sim.Service], in which clocks
// drift, messages are lost, and machines pause and crash. No real time passes. The test reports a violation of the
// invariant two-holders, and prints a command that replays the failure.
//
// See [sim.Process] for the ways to say what must hold, and [sim.Space] for the ways to say what can go wrong.
// docs/tutorial.md walks through a first test, and docs/concepts.md explains the model.
//
// # Check, Run or Replay
//
//   - [Check] tests a service or a lease. It chooses the scenarios itself, and injects a fault at each request that
//     your code makes.
//   - [Run] is for a property that you write with rapid.Check. It runs one scenario, which your generators choose.
//   - [Replay] runs one scenario from a file, as a regression test.
//
// To test code that takes its lock from another library, such as redislock or redsync, give that library a client from
// [driftlock/sim/simredis.Client], and mark the protected work with p.Critical, as above. To test the library itself,
// use the ready-made suite in [driftlock/sim/simlock].
//
// # Basic and full simulation
//
// By default, the simulator controls what your code gets from p: its clock, its lock and its Redis clients. Package
// time shows simulated time without any drift or jumps, and net.Dial reaches the real network. This is basic simulation.
//
// Importing [driftlock/sim/simtest/full] turns on full simulation, which runs unmodified code: package time follows
// each machine's own clocks, TCP is simulated, and the seed decides the order of goroutines. The first build takes
// minutes.
//
// # Index by task
//
//   - Generate scenarios for Run: [Scenarios], [Draw], or their parts with [Rates], [Networks] and [Faults].
//   - Generate inputs inside a workload: [Input], [SharedInput], and sequences of actions with [Repeat] and
//     [SkipAction].
//   - Demand more of the code: [MinMargin], [ForCorrectness], [LockKeys], [Sometimes].
//   - Let a known problem pass: [Accept], [AllowWarnings], [AllowErrors], [AllowCommands], [Control].
//   - Check the work where no lock can hold: [LockMayBreak].
//   - Measure how much time a lease has to spare: [Margins].
//   - Add machines (full simulation): [Users], [LoadBalancer], [Host], [HTTPHost], [driftlock/sim/simpg.Host] for
//     PostgreSQL, [driftlock/sim/simmysql.Host] for MySQL.
//   - Run a whole application (full simulation): [Main], [OwnVariables], [Env], [Addresses].
//   - Connect to Redis: [driftlock/sim/simredis.Client] for go-redis. In full simulation, any client can dial "A:6379".
//     A Cluster client also needs [RedisCluster].
//   - See the code's logs in the trace: [LogHandler].
//   - Detect or require full simulation: [OnMachines], [RequireMachines].
//   - Use goroutines and package time under sim.Run or in a sweep: [InBubble].
package simtest
