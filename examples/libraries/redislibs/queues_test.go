package redislibs

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"driftlock/sim"

	redigo "github.com/gomodule/redigo/redis"
	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

// lease takes a job whose score has passed, and moves the score to the end of the lease.
var lease = redis.NewScript(`
	local time = redis.call('time')
	local now = tonumber(ARGV[2]) or time[1] * 1000 + math.floor(time[2] / 1000)
	local job = redis.call('zrangebyscore', KEYS[1], '-inf', now, 'limit', 0, 1)[1]
	if job then redis.call('zadd', KEYS[1], now + ARGV[1], job) end
	return job`)

// workOn reports whether it has finished a job before the end of its lease, which began no earlier than asked.
func workOn(p *sim.Process, job string, asked time.Time) bool {
	valid, cancel := context.WithDeadline(p.Context(), asked.Add(ttl*9/10))
	defer cancel()
	if valid.Err() != nil {
		return false
	}
	defer p.Critical(job)()
	worked.Add(1)
	return nap(valid, time.Duration(p.Rand("work", int64(ttl))))
}

// The bug: leases are by the worker's clock and not the server's.
func TestQueueWithLeases(t *testing.T) {
	show(t, awake, "two-holders", func(p *sim.Process, bug bool) {
		client, ctx := connect(p, "A"), p.Context()
		client.ZAddNX(ctx, "jobs", redis.Z{Member: p.Client() + "-a"}, redis.Z{Member: p.Client() + "-b"})
		for nap(ctx, ttl/4) {
			asked, args := time.Now(), []any{ttl.Milliseconds()}
			if bug {
				args = append(args, asked.UnixMilli())
			}
			job, err := lease.Run(ctx, client, []string{"jobs"}, args...).Text()
			if err == nil && workOn(p, job, asked) {
				client.ZRem(ctx, "jobs", job)
			}
		}
	})
}

// The bug: consumers claim entries that others may still work on.
func TestStreamConsumers(t *testing.T) {
	show(t, awake, "two-holders", func(p *sim.Process, bug bool) {
		client, ctx := connect(p, "A"), p.Context()
		claim := redis.XAutoClaimArgs{Stream: "jobs", Group: "g", Consumer: p.Client(), Start: "0", Count: 1}
		if claim.MinIdle = ttl; bug {
			claim.MinIdle = ttl / 4
		}
		read := redis.XReadGroupArgs{
			Streams: []string{"jobs", ">"}, Group: "g", Consumer: p.Client(), Count: 1, Block: ttl / 4,
		}
		client.XGroupCreateMkStream(ctx, "jobs", "g", "0")
		client.XAdd(ctx, &redis.XAddArgs{Stream: "jobs", Values: []string{"from", p.Client()}})
		for nap(ctx, ttl/4) {
			asked := time.Now()
			jobs, _ := client.XAutoClaim(ctx, &claim).Val()
			if len(jobs) == 0 {
				if streams, err := client.XReadGroup(ctx, &read).Result(); err == nil {
					jobs = streams[0].Messages
				}
			}
			if len(jobs) > 0 && workOn(p, jobs[0].ID, asked) {
				client.XAck(ctx, "jobs", "g", jobs[0].ID)
			}
		}
	})
}

// The bug: a push whose reply is lost is sent again.
func TestRedigoList(t *testing.T) {
	show(t, durable, "twice", func(p *sim.Process, bug bool) {
		pool := redigo.Pool{MaxIdle: 1, Dial: func() (redigo.Conn, error) {
			return redigo.DialContext(p.Context(), "tcp", "A:6379", redigo.DialReadTimeout(ttl))
		}}
		defer pool.Close()
		do := func(command string, args ...any) (any, error) {
			conn := pool.Get()
			defer conn.Close()
			return conn.Do(command, args...)
		}
		for nap(p.Context(), ttl/4) {
			if popped, err := redigo.Strings(do("BLPOP", "jobs", 1)); err == nil {
				once(p, popped[1])
			}
			job := rand.Text()
			if _, err := do("RPUSH", "jobs", job); err != nil && bug {
				do("RPUSH", "jobs", job)
			}
		}
	})
}

// Every client enqueues the same tasks. The bug: without retention, asynq forgets an ID when its task is done.
func TestAsynq(t *testing.T) {
	show(t, durable, "twice", func(p *sim.Process, bug bool) {
		address := asynq.RedisClientOpt{Addr: "A:6379"}
		client := asynq.NewClient(address)
		defer client.Close()
		server := asynq.NewServer(address, asynq.Config{Concurrency: 2, LogLevel: asynq.FatalLevel})
		err := server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			once(p, task.Type())
			return nil
		}))
		if err != nil {
			p.Fatalf("%v", err)
		}
		defer server.Shutdown()
		retention := 24 * time.Hour
		if bug {
			retention = 0
		}
		for _, id := range []string{"report", "backup"} {
			nap(p.Context(), time.Duration(p.Rand("start", int64(ttl))))
			task := asynq.NewTask(id, nil, asynq.TaskID(id), asynq.MaxRetry(0), asynq.Retention(retention))
			client.EnqueueContext(p.Context(), task)
		}
		nap(p.Context(), ttl)
	})
}
