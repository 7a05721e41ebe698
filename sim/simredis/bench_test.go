package simredis_test

import (
	"flag"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

var release = redis.NewScript(`if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end`)

// TestBenchmarkStrings measures runs that use only strings and scripts, if -bench is given. It is a test because a
// bubble needs a *testing.T.
func TestBenchmarkStrings(t *testing.T) {
	if flag.Lookup("test.bench").Value.String() == "" {
		t.Skip("runs with -bench")
	}
	for name, rounds := range map[string]int{"short": 2, "long": 50} {
		t.Run(name, func(t *testing.T) {
			start, runs := time.Now(), 4000/rounds
			for range runs {
				run(t, plain(1), func(p *sim.Process) {
					c, ctx := simredis.Client(p, "A"), p.Context()
					for range rounds {
						c.SetNX(ctx, "lock", "me", time.Second)
						c.Incr(ctx, "count")
						c.Set(ctx, "cache", "value", time.Minute)
						c.Get(ctx, "cache")
						if err := release.Run(ctx, c, []string{"lock"}, "me").Err(); err != nil {
							t.Error(err)
						}
					}
				})
			}
			t.Logf("%v a run", time.Since(start)/time.Duration(runs))
		})
	}
}
