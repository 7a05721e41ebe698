// Package simlock tests a distributed lock through a small adapter. This is the whole test of bsm/redislock:
//
//	func TestLock(t *testing.T) {
//		simlock.Test(t, simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
//			locker := redislock.New(simredis.Client(p, "A"))
//			return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
//				lock, err := locker.Obtain(ctx, "job", ttl, nil)
//				return simlock.Lease{
//					Release: lock.Release,
//					Renew:   func(ctx context.Context) error { return lock.Refresh(ctx, ttl, nil) },
//				}, err
//			}}, nil
//		}})
//	}
//
// Each [Property] is a subtest, whose failures shrink, are saved and replay as those of simtest.Check do. The fields of [Lock]
// say what the lock promises. The test needs simulated machines: see docs/testing-a-lock.md.
package simlock
