package tests

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/redis/go-redis/v9"
)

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
	id := rand.Text()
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
			id = rand.Text()
		}
	}
}
