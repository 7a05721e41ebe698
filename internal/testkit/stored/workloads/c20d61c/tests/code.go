package tests

import (
	"context"
	crand "crypto/rand"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// A Bug switches on one planted mistake.
type Bug string

var errLost = errors.New("the lock is lost")

var (
	release = redis.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`)
	extend  = redis.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0`)
)

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
	return ctx.Err()
}

func unlock(ctx context.Context, rdb *redis.Client, key, owner string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	release.Run(ctx, rdb, []string{key}, owner)
}

func jitter(low, high time.Duration) time.Duration { return low + rand.N(high-low) }

// NextInvoice returns a number that nobody else gets.
//
// Correct because EXEC fails if the key has changed since WATCH, which comes before the read, on the same connection.
// Redis must keep its data.
func NextInvoice(ctx context.Context, rdb *redis.Client, bug Bug) (n int, err error) {
	const key = "invoice"
	for range 10 {
		if bug == "ReadBeforeWatch" {
			if n, err = rdb.Get(ctx, key).Int(); err != nil && err != redis.Nil {
				return 0, err
			}
		}
		err = rdb.Watch(ctx, func(tx *redis.Tx) (err error) {
			if bug != "ReadBeforeWatch" {
				if n, err = tx.Get(ctx, key).Int(); err != nil && err != redis.Nil && bug != "ErrorIsZero" {
					return err
				}
			}
			pipelined := tx.TxPipelined
			if bug == "OtherConnection" {
				pipelined = rdb.TxPipelined
			}
			_, err = pipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, key, n+1, 0).Err() })
			return err
		}, key)
		if err != redis.TxFailedErr {
			return n + 1, err
		}
		if bug == "IgnoresConflict" {
			return n + 1, nil
		}
	}
	return 0, err
}

var campaign = redis.NewScript(`local v = redis.call('GET', KEYS[1])
if v and v ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 1`)

// Elect calls lead whenever this replica is the leader, until ctx ends.
//
// Correct because a term ends a second before its lease, counted from the request; each term has an identity of its
// own, so a late resignation cannot end a later term; and it resigns only after lead has returned.
func Elect(ctx context.Context, rdb *redis.Client, bug Bug, lead func(context.Context)) {
	const key, lease, retry = "leader", 15 * time.Second, 2 * time.Second
	valid := lease - time.Second
	if bug == "NoMargin" {
		valid = lease
	}
	id := crand.Text()
	try := func(ctx context.Context, script *redis.Script, id string) (time.Time, bool) {
		asked := time.Now()
		n, _ := script.Run(ctx, rdb, []string{key}, id, lease.Milliseconds()).Int()
		if bug == "FromReply" && script == extend {
			asked = time.Now()
		}
		return asked.Add(valid), n == 1 && time.Since(asked) < valid
	}
	for ; ctx.Err() == nil; sleep(ctx, retry) {
		until, ok := try(ctx, campaign, id)
		if !ok {
			continue
		}
		term, cancel := context.WithCancel(ctx)
		timer := time.AfterFunc(time.Until(until), cancel)
		go func(id string) {
			for sleep(term, lease/3) == nil {
				if until, ok := try(term, extend, id); ok {
					timer.Reset(time.Until(until))
				}
			}
		}(id)
		lead(term)
		cancel()
		timer.Stop()
		unlock(ctx, rdb, key, id)
		if bug == "OneTerm" {
			return
		}
		if bug != "ReusedID" {
			id = crand.Text()
		}
	}
}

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

// WithRedlock runs work under the Redlock algorithm, as Redis' manual gives it.
//
// Correct because a majority has the key, and work stops at TTL - 1 % - 2 ms after the first request, which is the
// drift that sim.Service documents.
func WithRedlock(ctx context.Context, nodes []*redis.Client, bug Bug, work func(context.Context) error) error {
	const key, ttl = "lock:ledger", 10 * time.Second
	drift, quorum := ttl/100+2*time.Millisecond, len(nodes)/2+1
	switch bug {
	case "NoDrift":
		drift = 0
	case "SmallFactor":
		drift = ttl/1000 + 2*time.Millisecond
	case "DriftAdded":
		drift = -drift
	case "HalfQuorum":
		quorum = len(nodes) / 2
	}
	each := func(ctx context.Context, f func(context.Context, *redis.Client)) {
		ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		defer cancel()
		var wg sync.WaitGroup
		for _, node := range nodes {
			wg.Go(func() { f(ctx, node) })
		}
		wg.Wait()
	}
	for ; ctx.Err() == nil; sleep(ctx, jitter(100*time.Millisecond, 300*time.Millisecond)) {
		owner, asked := crand.Text(), time.Now()
		var votes atomic.Int32
		each(ctx, func(ctx context.Context, node *redis.Client) {
			if node.SetNX(ctx, key, owner, ttl).Val() {
				votes.Add(1)
			}
		})
		free := func() {
			each(context.WithoutCancel(ctx), func(ctx context.Context, node *redis.Client) {
				release.Run(ctx, node, []string{key}, owner)
			})
		}
		if bug == "ElapsedIgnored" {
			asked = time.Now()
		}
		if until := asked.Add(ttl - drift); int(votes.Load()) >= quorum && time.Now().Before(until) {
			defer free()
			ctx, cancel := context.WithDeadline(ctx, until)
			defer cancel()
			return work(ctx)
		}
		free()
	}
	return ctx.Err()
}

// WithRenewedLock runs work under a lock that a goroutine renews.
//
// Correct because work stops 2 % before a TTL has passed, on the monotonic clock, since the last request that
// succeeded was sent; and only the owner renews or deletes the key.
func WithRenewedLock(ctx context.Context, rdb *redis.Client, bug Bug, work func(context.Context) error) error {
	const key, ttl = "lock:export", 10 * time.Second
	valid, every := ttl-ttl/50, ttl/3
	switch bug {
	case "NoMargin":
		valid = ttl
	case "RenewLate": // renews just when the key ends, and allows the renewal a second
		every, valid = ttl, ttl+time.Second
	}
	owner := crand.Text()
	asked := time.Now()
	for !rdb.SetNX(ctx, key, owner, ttl).Val() {
		if err := sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
		asked = time.Now()
	}
	defer unlock(ctx, rdb, key, owner)
	if time.Since(asked) >= valid {
		return errLost
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var trust func(until time.Time)
	if bug == "WallClock" { // an atomic int64 loses the monotonic reading
		var deadline atomic.Int64
		trust = func(until time.Time) { deadline.Store(until.UnixMilli()) }
		go func() {
			for sleep(ctx, 50*time.Millisecond) == nil && time.Now().UnixMilli() < deadline.Load() {
			}
			cancel()
		}()
	} else {
		timer := time.AfterFunc(valid, cancel)
		defer timer.Stop()
		trust = func(until time.Time) { timer.Reset(time.Until(until)) }
	}
	trust(asked.Add(valid))
	go func() {
		for sleep(ctx, every) == nil {
			asked := time.Now()
			var n int
			var err error
			if bug == "AnyOwner" {
				n, err = rdb.Do(ctx, "PEXPIRE", key, ttl.Milliseconds()).Int()
			} else {
				n, err = extend.Run(ctx, rdb, []string{key}, owner, ttl.Milliseconds()).Int()
			}
			switch {
			case err == nil && n == 0:
				cancel()
			case err == nil || bug == "ErrorRenews":
				trust(asked.Add(valid))
			}
		}
	}()
	return work(ctx)
}
