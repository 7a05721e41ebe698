// Package simtest runs your code in the simulator from a Go test. It searches for a combination of faults that breaks
// the code, shrinks that combination to a small scenario, and reports the cause.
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
// The function is called the workload. [Check] runs it on several simulated machines at once. Each of these clients
// stands for one replica of your service. Check tries many scenarios from the space [sim.Service], in which clocks drift,
// messages are lost, and machines pause and crash. Time is simulated, so the 12-second sleep takes no real time.
//
// This test fails with a violation of the invariant two-holders. It saves the failing scenario in testdata/driftlock, and
// prints a command that replays it. Commit that file, and the test tries it first from then on. If the variable CI is set,
// the report also has a line "No file", whose command replays the failure from the log alone.
//
// See [sim.Process] for the ways to state what must hold, and [sim.Space] for the ways to describe what can go wrong.
// docs/tutorial.md walks through a first test, and docs/concepts.md explains the terms.
//
// # Which function to call
//
//   - To test a service or a lease, start with [Check]. It chooses the scenarios itself, and injects faults at each
//     request that your code makes.
//   - To generate the scenarios or other inputs yourself, write a property with [Property]. Inside the property, call
//     [Run] to simulate each scenario. Run also works under rapid.Check, but that finds fewer bugs.
//   - To run one scenario that you built by hand, call [Run] with a nil *rapid.T.
//   - To run one scenario from a file, call [Replay].
//
// Your code doesn't have to use Driftlock's lock. If it uses a library such as redislock or redsync, give that library a
// client from [driftlock/sim/simredis.Client], and mark the protected work with p.Critical, as above. To test the library
// itself, use the ready-made suite in [driftlock/sim/simlock].
//
// # Basic and full simulation
//
// By default, the simulator controls only what your code gets from p: its clock, its lock and its Redis clients. Package
// time shows simulated time, but never drifts or jumps, and net.Dial reaches the real network. This is basic simulation.
// It is enough for code that takes its clock and its clients as arguments. For a lease that is timed with package time,
// [Property] makes up for the missing drift with a doubled rate.
//
// To test unmodified code, import [driftlock/sim/simtest/full]. That turns on full simulation, which builds the test with
// a patched standard library. Package time then follows each machine's own clocks, TCP is simulated, and the seed decides
// the order of goroutines. The first build takes minutes.
//
// # Index by task
//
//   - Generate scenarios for Run: [Scenarios], [Draw], or their parts with [Rates], [Networks] and [Faults].
//   - Build a scenario for Run by hand: [driftlock/sim/scenario.Plain], and the methods that [sim.Scenario] lists.
//   - Test a lease among peers: [sim.Mailbox], [sim.Process.Promises].
//   - Generate inputs inside a workload: [Input], [SharedInput], and sequences of actions with [Repeat] and
//     [SkipAction].
//   - Require more of the code: [MinMargin], [ForCorrectness], [LockKeys], [Sometimes].
//   - Let a known problem pass: [Accept], [AllowWarnings], [AllowErrors], [AllowCommands], [Control].
//   - Check that the work stays correct when the lock fails: [LockMayBreak].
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
