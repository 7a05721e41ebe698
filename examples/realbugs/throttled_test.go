package realbugs

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"github.com/throttled/throttled/v2"
	goredisstore "github.com/throttled/throttled/v2/store/goredisstore.v9"
)

func TestThrottledKeepsItsRate(t *testing.T) {
	checkRate(t, func(store throttled.GCRAStoreCtx) throttled.GCRAStoreCtx { return store })
}

func TestThrottledWithLongerTTLs(t *testing.T) {
	checkRate(t, func(store throttled.GCRAStoreCtx) throttled.GCRAStoreCtx { return longerTTLs{store} })
}

// longerTTLs adds the second that the store may round off each TTL.
type longerTTLs struct{ throttled.GCRAStoreCtx }

func (s longerTTLs) SetIfNotExistsWithTTL(ctx context.Context, key string, value int64, ttl time.Duration) (bool, error) {
	return s.GCRAStoreCtx.SetIfNotExistsWithTTL(ctx, key, value, ttl+time.Second)
}

func (s longerTTLs) CompareAndSwapWithTTL(ctx context.Context, key string, old, new int64, ttl time.Duration) (bool, error) {
	return s.GCRAStoreCtx.CompareAndSwapWithTTL(ctx, key, old, new, ttl+time.Second)
}

// No stretch of time admits more requests than the burst and the rate allow. The extra second and 2 % allow for the clocks.
func checkRate(t *testing.T, wrap func(throttled.GCRAStoreCtx) throttled.GCRAStoreCtx) {
	onRequest(t)
	const perSecond, burst = 1, 1
	simtest.Check(t, sim.Service().Durable().Skew(time.Second), func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:6379"})
		defer rdb.Close()
		store, _ := goredisstore.NewCtx(rdb, "limit:")
		quota := throttled.RateQuota{MaxRate: throttled.PerSec(perSecond), MaxBurst: burst}
		limiter, _ := throttled.NewGCRARateLimiterCtx(wrap(store), quota)
		admitted := p.Shared("admitted", func() any { return new([]time.Duration) }).(*[]time.Duration) // when each was asked for
		ask := func() {
			since := p.TrueTime()
			if limited, _, err := limiter.RateLimitCtx(p.Context(), "user", 1); err != nil || limited {
				return
			}
			*admitted = append(*admitted, since)
			for n := 1; n <= len(*admitted); n++ {
				since = min(since, (*admitted)[len(*admitted)-n])
				if span := p.TrueTime() - since; float64(n) > 1+burst+(span+time.Second).Seconds()*perSecond*1.02 {
					p.Fatalf("%d requests were admitted in %v", n, span)
				}
			}
		}
		for p.Sleep(time.Second) == nil {
			for range 3 {
				ask()
			}
		}
	})
}
