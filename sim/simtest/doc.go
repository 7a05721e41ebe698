// Package simtest runs property tests of your code in the simulator, with go test. The code runs on several
// simulated machines whose clocks drift, whose messages get lost, and which pause and crash. No real time passes.
//
//	func TestShip(t *testing.T) {
//		simtest.Check(t, sim.Faulty(), func(p *sim.Process) { // runs on every client
//			redlock.Do(p.Context(), p.Lock(), "order-7", 10*time.Second,
//				func(ctx context.Context, _ redlock.Token) error {
//					time.Sleep(12 * time.Second)
//					return p.Resource("warehouse").Write(ctx)
//				})
//		})
//	}
//
// [Check] draws the scenarios from a [sim.Space]. [Run] runs one inside a rapid.Check of your own, with inputs that
// you draw; [Scenarios], [Rates], [Networks] and [Faults] are generators for it. [Replay] runs a scenario file.
// A failure is shrunk, explained and saved. A pass logs its coverage, and a test that showed nothing fails.
//
// # Saying what must hold
//
//   - The invariants of p.Lock() are always checked.
//   - p.Resource(name).Write(ctx) stands for what the lock protects. It must not come after the lock has passed
//     to another client. If the code locks by itself, over package [driftlock/sim/simredis], add [LockKeys].
//   - defer p.Critical(name)() marks work that must not overlap, under a lock of any kind.
//   - p.Fatalf fails a check of your own. p.Shared holds its state, because the code runs many times.
//   - [ForCorrectness] also pauses clients between their last check and their write.
//
// [sim.Process] lists what else the code can use.
package simtest
