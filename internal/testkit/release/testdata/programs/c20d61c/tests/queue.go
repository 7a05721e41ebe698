package tests

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

const serverNow = `local t = redis.call('TIME')
local now = tonumber(ARGV[1]) or t[1] * 1000 + math.floor(t[2] / 1000)
`

var (
	claim = redis.NewScript(serverNow + `local job = redis.call('LPOP', KEYS[1])
if job then redis.call('ZADD', KEYS[2], now + ARGV[2], job) end
return job`)
	reap = redis.NewScript(serverNow + `for _, job in ipairs(redis.call('ZRANGEBYSCORE', KEYS[2], '-inf', now)) do
  redis.call('ZREM', KEYS[2], job)
  redis.call('RPUSH', KEYS[1], job)
end
return 0`)
)

// A Queue runs each job at least once.
//
// Correct because a job is always in the list or in the set until it is done, each move is one script, and one clock,
// the server's, decides when it is due again. Redis must keep its data.
type Queue struct {
	RDB *redis.Client
	Bug Bug
}

const visibility = 20 * time.Second

var queueKeys = []string{"jobs", "running"}

func (q Queue) Add(ctx context.Context, job string) error { return q.RDB.RPush(ctx, "jobs", job).Err() }

func (q Queue) now() any {
	if q.Bug == "ClientClock" {
		return time.Now().UnixMilli()
	}
	return ""
}

func (q Queue) next(ctx context.Context) (string, error) {
	if q.Bug != "PopThenMark" {
		return claim.Run(ctx, q.RDB, queueKeys, q.now(), visibility.Milliseconds()).Text()
	}
	now, err := q.RDB.Time(ctx).Result()
	if err != nil {
		return "", err
	}
	job, err := q.RDB.LPop(ctx, "jobs").Result()
	if err == nil {
		q.RDB.ZAdd(ctx, "running", redis.Z{Score: float64(now.Add(visibility).UnixMilli()), Member: job})
	}
	return job, err
}

func (q Queue) Work(ctx context.Context, do func(context.Context, string) error) {
	for ctx.Err() == nil {
		if job, err := q.next(ctx); err != nil {
			sleep(ctx, time.Second)
		} else if do(ctx, job) == nil {
			q.RDB.ZRem(ctx, "running", job)
		}
	}
}

func (q Queue) Reap(ctx context.Context) {
	for sleep(ctx, 5*time.Second) == nil {
		if q.Bug != "ReapInTwoSteps" {
			if err := reap.Run(ctx, q.RDB, queueKeys, q.now()).Err(); err != nil && q.Bug == "ReaperQuits" {
				return
			}
			continue
		}
		now := q.RDB.Time(ctx).Val()
		for _, z := range q.RDB.ZRangeWithScores(ctx, "running", 0, -1).Val() {
			if z.Score <= float64(now.UnixMilli()) && q.RDB.ZRem(ctx, "running", z.Member).Val() == 1 {
				q.RDB.RPush(ctx, "jobs", z.Member)
			}
		}
	}
}
