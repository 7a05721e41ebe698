package simlock_test

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"

	"github.com/redis/go-redis/v9"
)

// foreignAdvice matches the calls and setters that a user of simlock does not have. Each run is checked for it.
const foreignAdvice = `(on|give|set|unless) the space|Length and Recovery|Recovery\(|Skew\(|` +
	`\bp\.(Critical|Reached|Resource|Holds)|simtest\.(Check|Sometimes|MinMargin|Margins)\b`

func adaptersForMessages() map[string]simlock.Lock {
	return map[string]simlock.Lock{
		"stops-at-error": stoppingAtAnError(),
		"slow-grant":     afterPings(15 * time.Second),
		"slower-grant":   afterPings(100 * time.Second),
		"endless-grant":  afterPings(time.Hour),
		"runs-differ":    differingBetweenRuns(),
		"counts-opens":   countingOpens(),
	}
}

// stoppingAtAnError has no deadline. It signals a loss when a renewal fails, which takes 30 s if it is cut off.
func stoppingAtAnError() simlock.Lock {
	return simlock.Lock{AutoRenews: true, Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		server := withReadTimeout(p, "A", 30*time.Second)
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			owner := rand.Text()
			if !server.SetNX(ctx, "lock", owner, ttl).Val() {
				return simlock.Lease{}, errors.New("refused")
			}
			asOwner := func(ctx context.Context, script string) bool {
				return server.Eval(ctx, ifOwner+script, []string{"lock"}, owner, ttl.Milliseconds()).Val() == int64(1)
			}
			held, end := context.WithCancel(context.Background())
			go func() {
				defer end()
				for clock.Sleep(held, p.Clock(), ttl/2) == nil && asOwner(held, renewScript) {
				}
			}()
			return simlock.Lease{Lost: held.Done(), Release: func(ctx context.Context) error {
				end()
				asOwner(ctx, releaseScript)
				return nil
			}}, nil
		}}, nil
	}}
}

func withReadTimeout(p *sim.Process, server string, timeout time.Duration) *redis.Client {
	options := simredis.Options(p, server)
	options.MaxRetries, options.ReadTimeout = -1, timeout
	return redis.NewClient(options)
}

// afterPings waits for server A in each call, and gives leases that tell no deadline.
func afterPings(timeout time.Duration) simlock.Lock {
	return around(renewingWith(""), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		server := withReadTimeout(p, "A", timeout)
		server.Ping(p.Context())
		return func(ctx context.Context) (simlock.Lease, error) {
			server.Ping(ctx)
			lease, err := acquire(context.WithoutCancel(ctx))
			return simlock.Lease{Release: lease.Release}, err
		}
	})
}

func differingBetweenRuns() simlock.Lock {
	var opens atomic.Int64
	return around(small(none), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		simredis.Client(p, "A").Set(p.Context(), "opens", opens.Add(1), 0)
		return acquire
	})
}

func countingOpens() simlock.Lock {
	return around(small(noAllowance), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		if p.Client() == "c1" && os.Getenv("DRIFTLOCK_SCENARIO") != "" {
			println("c1 opens the lock")
		}
		return acquire
	})
}

func TestPassIsQuiet(t *testing.T) {
	const some = "free-after-release|contention|stale"
	run{lock: string(none), properties: some, flags: quiet}.expect(t, true, "!searching [(]|passed|Margin|that took")
	run{lock: "runs-differ", properties: "free-after-release"}.expect(t, true, `Note: .*\[runs-differ\]`)
}

func TestFailureShowsTheHolders(t *testing.T) {
	r := run{lock: string(blindRelease), properties: simlock.StaleHolder, folder: t.TempDir()}
	r.expect(t, false)
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/stale-holder.json")
	r.expect(t, false, `c1 is granted the lock \(lease 1\) .* c2 is granted the lock \(lease 3\) .* `+
		`c1 releases lease 1 .* → 1 \[deleted c2's "lock"\] .* c3 is granted the lock \(lease 4\)`)

	r.flags = []string{"-driftlock.at=63s", "-driftlock.html=page.html"}
	r.expect(t, false, `Trust: c2 holds lease 3, since 1m0\S*s Network:`)
	page, err := os.ReadFile(filepath.Join(r.folder, "page.html"))
	leases, backed := strings.Count(string(page), `"exclusive":`), strings.Count(string(page), `"backed":true`)
	if err != nil || leases != 4 || backed != 0 {
		t.Errorf("want a page with 4 leases and no claim about servers, got %d leases and %d claims (%v)", leases, backed, err)
	}
}

func TestTraceShowsASlowRelease(t *testing.T) {
	r := livesOf(slowReleaseEnds, 1)
	r.folder = t.TempDir()
	r.expect(t, false)
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/lives.json")
	r.expect(t, false, `goroutine 2 of c1 is granted the lock \(lease 3\) .* only now the release of lease 2 returns`)
}

func TestTraceShowsALoss(t *testing.T) {
	r := run{lock: string(neverRenews), properties: simlock.Renewal, flags: []string{"-driftlock.calm"}}
	r.expect(t, false, `c1 stops trusting lease \d: the lock has signalled its loss`)
}

func TestHolderThatDoesNotStop(t *testing.T) {
	const head, cures = "the holder does not stop when it is cut off: ", "; end the lease at a deadline .* NoticesWithin"
	for lock, detail := range map[string]string{
		"stops-at-error":   `in one run it trusts its lease for 24\.\d+s after another client's grant`,
		string(silentLoss): "it still trusts its lease long after another client's grant",
	} {
		run{lock: lock, properties: simlock.Margin, flags: []string{"-test.short"}}.expect(t, false,
			"margin failed "+head+detail+cures, `!s or less|not from its reply|not count from the reply`)
	}
}

func TestSilentServerUsesUpTheTTL(t *testing.T) {
	const advice = ". Give each server a timeout"
	run{lock: "slow-grant", properties: simlock.MinorityDown}.expect(t, false,
		`with only A down and silent: the grant has taken 15\.\d+s, which uses up the TTL of 10s`+advice)
	run{lock: "slower-grant", properties: simlock.MinorityDown}.expect(t, false, "the grant has taken 1m40")
	run{lock: "endless-grant", properties: simlock.MinorityDown}.expect(t, false,
		`with only A down and silent, a call for a free lock has not returned after \S+s`+advice)
}

func TestRerunOfMarginRunsOnlyItsFile(t *testing.T) {
	r := run{lock: "counts-opens", properties: simlock.Margin, folder: t.TempDir()}
	r.expect(t, false, "margin failed")
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/margin.json")
	r.expect(t, false, "two-holders in testdata", "c1 opens the lock", "!(c1 opens the lock.*){2}")
}
