package redislibs

import (
	"fmt"
	"testing"
	"time"

	"driftlock/sim"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"
)

// The bug: a request is admitted if the limiter fails.
func TestRedisRate(t *testing.T) {
	limit := redis_rate.Limit{Rate: 1, Burst: 2, Period: time.Second}
	show(t, durable, "admitted", func(p *sim.Process, bug bool) {
		limiter := redis_rate.NewLimiter(connect(p, "A"))
		admitted := p.Shared("admitted", func() any { return new(int) }).(*int)
		for nap(p.Context(), 400*time.Millisecond) {
			result, err := limiter.Allow(p.Context(), "api", limit)
			allowed := err == nil && result.Allowed > 0
			failsOpen := bug && err != nil && p.Context().Err() == nil
			if !allowed && !failsOpen {
				continue
			}
			worked.Add(1)
			*admitted++
			if elapsed := p.TrueTime() * 11 / 10; *admitted > limit.Burst+int(elapsed/limit.Period) { // with drift
				p.Fatalf("%d admitted in %v", *admitted, p.TrueTime())
			}
		}
	})
}

// The bug: it watches the wrong key.
func TestWatch(t *testing.T) {
	show(t, durable, "twice", func(p *sim.Process, bug bool) {
		client, ctx, watched := connect(p, "A"), p.Context(), "invoices"
		if bug {
			watched = "invoice"
		}
		for nap(ctx, ttl/2) {
			client.Watch(ctx, func(tx *redis.Tx) error {
				number, err := tx.HGet(ctx, "invoices", "next").Int()
				if err != nil && err != redis.Nil {
					return err
				}
				_, err = tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
					return pipe.HSet(ctx, "invoices", "next", number+1).Err()
				})
				if err == nil {
					once(p, fmt.Sprint("invoice ", number))
				}
				return err
			}, watched)
		}
	})
}
