// Package simlock tests a distributed lock through a small adapter. This is the whole test of a lock that is one key in Redis:
//
//	import _ "driftlock/sim/simtest/full"
//
//	func TestLock(t *testing.T) {
//		const unlock = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
//		simlock.Test(t, simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
//			server := simredis.Client(p, "A")
//			return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
//				owner := fmt.Sprint(rand.Int63())
//				if !server.SetNX(ctx, "job", owner, ttl).Val() {
//					return simlock.Lease{}, errors.New("not acquired")
//				}
//				return simlock.Lease{Release: func(ctx context.Context) error {
//					return server.Eval(ctx, unlock, []string{"job"}, owner).Err()
//				}}, nil
//			}}, nil
//		}})
//	}
//
// Each [Property] is a subtest, whose failures shrink, are saved and replay as those of simtest.Check do. The fields of [Lock]
// say what the lock promises. The test needs simulated machines: see docs/testing-a-lock.md.
package simlock
