package simlock_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// A quorumLock is a Redlock that asks its servers in turn, until enough have agreed.
type quorumLock struct {
	servers         int
	toGrant         int           // the votes that it needs
	toRenew         int           // the same for a renewal
	timeout         time.Duration // for one server
	countsFromReply bool
	redials         bool   // its driver dials five times, as newer versions of go-redis do
	renewal         string // its script, if that is not the correct one
}

func quorumAdapters() map[string]simlock.Lock {
	const brief = 500 * time.Millisecond
	return map[string]simlock.Lock{
		"three-of-five":      quorumLock{servers: 5, toGrant: 3, toRenew: 3, timeout: 3 * brief}.adapter(),
		"redials":            quorumLock{servers: 5, toGrant: 3, toRenew: 3, timeout: 3 * brief, redials: true}.adapter(),
		"four-of-five":       quorumLock{servers: 5, toGrant: 4, toRenew: 4, timeout: brief}.adapter(),
		"renews-on-all":      quorumLock{servers: 3, toGrant: 2, toRenew: 3, timeout: brief}.adapter(),
		"waits-for-silence":  quorumLock{servers: 3, toGrant: 2, toRenew: 2, timeout: 15 * time.Second}.adapter(),
		"counts-from-reply":  quorumLock{servers: 1, toGrant: 1, toRenew: 1, timeout: brief, countsFromReply: true}.adapter(),
		"renews-any-key":     renewingWith(renewScript),
		"counts-missing-key": renewingWith(missingKeyAgrees),
		"sets-missing-key":   renewingWith(`redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) ` + ifOwner + renewScript),
	}
}

const missingKeyAgrees = `if redis.call("EXISTS", KEYS[1]) == 0 then return 1 end ` + ifOwner + renewScript

func renewingWith(script string) simlock.Lock {
	return quorumLock{servers: 3, toGrant: 2, toRenew: 2, timeout: 500 * time.Millisecond, renewal: script}.adapter()
}

func (q quorumLock) adapter() simlock.Lock {
	return simlock.Lock{Open: q.open, Servers: q.servers, SurvivesMinority: q.servers >= 3}
}

func (q quorumLock) open(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
	const setScript = `return redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) and 1 or 0`
	validity := ttl * 9 / 10 // which also covers a reply that takes a brief timeout
	renewal := cmp.Or(q.renewal, ifOwner+renewScript)
	var servers []*redis.Client
	for _, name := range p.Nodes() {
		options := simredis.Options(p, name)
		options.MaxRetries, options.ReadTimeout, options.DialTimeout = -1, q.timeout, q.timeout
		if q.redials {
			redial(options)
		}
		servers = append(servers, redis.NewClient(options))
	}
	return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
		owner, deadline := rand.Text(), time.Time{}
		ask := func(ctx context.Context, script string, missing int) error {
			start := time.Now()
			for i := 0; i < len(servers) && missing > 0; i++ {
				ctx, cancel := context.WithTimeout(ctx, q.timeout) // DialTimeout limits only one of a driver's dials
				vote, _ := servers[i].Eval(ctx, script, []string{"lock"}, owner, ttl.Milliseconds()).Int()
				cancel()
				missing -= vote
			}
			if q.countsFromReply && deadline.IsZero() {
				start = time.Now()
			}
			if missing > 0 || time.Since(start) >= validity {
				return errors.New("no quorum in time")
			}
			deadline = start.Add(validity)
			return nil
		}
		err := ask(ctx, setScript, q.toGrant)
		if err != nil {
			ask(context.WithoutCancel(ctx), ifOwner+releaseScript, q.servers)
		}
		return simlock.Lease{
			Release: func(ctx context.Context) error { return ask(ctx, ifOwner+releaseScript, q.toGrant) },
			Renew: func(ctx context.Context) error {
				if time.Until(deadline) <= 0 {
					return errors.New("expired")
				}
				return ask(ctx, renewal, q.toRenew)
			},
			Deadline: func() time.Time { return deadline },
		}, err
	}}, nil
}

func redial(options *redis.Options) {
	dial := options.Dialer
	options.Dialer = func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		for range 5 {
			conn, err = dial(ctx, network, address)
			if err == nil {
				break
			}
		}
		return conn, err
	}
}

func TestMinorityDown(t *testing.T) {
	for lock, row := range map[string]string{
		"redlock-on-three": "held",
		"three-of-five":    "held",
		"redials":          "held",
		"redlock":          "not promised",
	} {
		run{lock: lock, properties: simlock.MinorityDown}.expect(t, true, "minority-down "+row, "!Warning")
	}
	for lock, detail := range map[string]string{
		"four-of-five":      "a free lock is refused with only A and B down:",
		"renews-on-all":     "the renewal of a held lock fails with only A down:",
		"waits-for-silence": "a free lock is refused with only A down and silent:",
	} {
		run{lock: lock, properties: simlock.MinorityDown}.expect(t, false, "minority-down failed "+detail)
	}
}

func TestRenewalAtServersWithoutTheKey(t *testing.T) {
	const failed = "stale-holder failed two holders after renewals at servers that "
	run{lock: "counts-missing-key", properties: simlock.StaleHolder}.expect(t, false, failed+"lack the holder's key")
	run{lock: "renews-any-key", properties: simlock.StaleHolder}.expect(t, false, failed+"have another client's key")
	for _, lock := range []string{"sets-missing-key", "three-of-five", "four-of-five"} {
		run{lock: lock, properties: simlock.StaleHolder}.expect(t, true, "stale-holder held")
	}

	// This lock can never renew. It passes those scripts, and fails only the last one, with its long hold.
	run{lock: "renews-on-all", properties: simlock.StaleHolder}.expect(t, false,
		"stale-holder failed the renewal of a held lock fails after the release of a lease that was lost")
}

func TestPauseInsideAcquire(t *testing.T) {
	r := run{lock: "counts-from-reply", properties: simlock.LossNoticed, folder: t.TempDir(), flags: []string{"-test.short"}}
	r.expect(t, false, `loss-noticed failed two-holders. Cause: c\d was paused`)
	r.expect(t, false, "which an earlier run has saved")
}
