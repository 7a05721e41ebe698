// Package simlock tests a distributed lock or a leader election, your own or a library's. You write a small adapter, and
// simlock supplies the workloads, the faults and the checks. It runs the lock on simulated machines, with drifting clocks,
// pauses, crashes and lost messages, and looks for two holders at once, a lock that is never free again, and bad fencing
// tokens. To test code that only uses a lock, see package [driftlock/sim/simtest] instead.
//
// # A first test
//
// This tests a lock that is one key in Redis. The server is simulated, so you don't have to install one:
//
//	import (
//		"crypto/rand"
//
//		_ "driftlock/sim/simtest/full" // simlock needs the full simulation
//	)
//
//	func TestLock(t *testing.T) {
//		const unlock = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
//
//		// open runs on each simulated client.
//		open := func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
//			server := simredis.Client(p, "A")
//			acquire := func(ctx context.Context) (simlock.Lease, error) {
//				owner := rand.Text()
//				if !server.SetNX(ctx, "job", owner, ttl).Val() {
//					return simlock.Lease{}, errors.New("not acquired")
//				}
//				release := func(ctx context.Context) error {
//					return server.Eval(ctx, unlock, []string{"job"}, owner).Err()
//				}
//				return simlock.Lease{Release: release}, nil
//			}
//			return simlock.Client{Acquire: acquire}, nil
//		}
//		simlock.Test(t, simlock.Lock{Open: open})
//	}
//
// Each [Property] is a subtest. Begin with the quick command, which skips the three long searches:
//
//	go test -short -failfast -run TestLock -skip 'TestLock/(loss-noticed|exclusion|free-after-faults)'
//	go test -run TestLock -timeout 1h
//
// When a property fails, the test shrinks the scenario, explains it, and saves it in testdata/driftlock. The report ends
// with the command that reproduces the failure. After a failure, or with -v, the test prints a table of all results.
//
// # The API by task
//
//   - Run the tests: [Test]. To check its results in code, read the [Table] that it returns.
//   - Connect a lock: [Lock.Open] returns a [Client], whose Acquire returns a [Lease].
//   - Connect a lock that takes a callback, or an election: [Client.Do].
//   - Say where the lock is stored: [Lock.Servers] for Redis, and [Lock.Options] for a database or your own server.
//   - Say what the lock promises: [Lock.Waits], [Lock.AutoRenews], [Lock.SurvivesFailedRenewal],
//     [Lock.SurvivesMinority], [Lock.Session] and [Lock.NoticesWithin].
//   - Say how good your clocks are: [Lock.Drift] and [Lock.Skew].
//   - Test fencing tokens: [Lease.Fence], or [WithFence] for a lock that takes a callback.
//   - Let the test pass despite a bug that you cannot fix: [Lock.Known].
//   - Choose a drift factor: [Sweep].
//
// The guide is docs/testing-a-lock.md. It also says what each property checks, and what is not tested.
package simlock
