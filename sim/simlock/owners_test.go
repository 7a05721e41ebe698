package simlock_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// The ways in which a lock names its owners. Each treats a key that has the owner's name as a grant, because the reply to
// an earlier attempt may have been lost.
const (
	randomOwner   mistake = "random-owner" // this is safe
	ownerFromPID  mistake = "owner-from-process-id"
	inheritsKey   mistake = "owner-from-host-name"
	acquireScript         = `if redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) then return 1 end ` + ifOwner + "return 1"
)

func ownerAdapters() map[string]simlock.Lock {
	named := map[string]simlock.Lock{"waits-a-ttl": waitingATTL()}
	for _, m := range []mistake{randomOwner, ownerFromPID, inheritsKey} {
		named[string(m)] = owned(m)
	}
	return named
}

func owned(m mistake) simlock.Lock {
	return simlock.Lock{Open: func(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
		server, process := simredis.Client(p, "A"), rand.Text()
		switch m {
		case ownerFromPID:
			process = fmt.Sprint(os.Getpid())
		case inheritsKey:
			process, _ = os.Hostname()
		}
		var calls atomic.Int64
		return simlock.Client{Acquire: func(ctx context.Context) (simlock.Lease, error) {
			owner := fmt.Sprint(process, "/", calls.Add(1))
			run := func(ctx context.Context, script string) error {
				if server.Eval(ctx, script, []string{"lock"}, owner, ttl.Milliseconds()).Val() != int64(1) {
					return errors.New("refused")
				}
				return nil
			}
			release := func(ctx context.Context) error { return run(ctx, ifOwner+releaseScript) }
			return simlock.Lease{Release: release}, run(ctx, acquireScript)
		}}, nil
	}}
}

// waitingATTL takes over a lock only after a whole TTL, as a lock does that watches a record for heartbeats. Its lease has no
// Deadline, so the test's holder counts from the start of the call, and never trusts such a lease.
func waitingATTL() simlock.Lock {
	return around(owned(randomOwner), func(p *sim.Process, acquire acquireFunc) acquireFunc {
		return func(ctx context.Context) (simlock.Lease, error) {
			lease, err := acquire(ctx)
			if err == nil || clock.Sleep(ctx, p.Clock(), 10*time.Second) != nil {
				return lease, err
			}
			return acquire(ctx)
		}
	})
}

func TestRestartedHolderMayWaitATTL(t *testing.T) {
	run{lock: "waits-a-ttl", properties: simlock.Renewal}.expect(t, true, "renewal held")
}

func TestOwnerNeedsMoreThanAProcessID(t *testing.T) {
	run{lock: string(ownerFromPID), properties: simlock.Renewal}.expect(t, false, "renewal failed two holders without a fault")
}

func TestRestartedHolderMustNotInheritItsKey(t *testing.T) {
	run{lock: string(inheritsKey), properties: simlock.Renewal}.expect(t, false,
		"renewal failed two holders after its holder's restart")
	run{lock: string(randomOwner), properties: simlock.Renewal}.expect(t, true, "renewal held")
}

// Simulated machines share the real file system, so programs whose files have the process ID in their names would collide.
func TestOnlySimlockSharesProcessIDs(t *testing.T) {
	machines.Need(t)
	var ids sync.Map
	_, err := sim.Run(scenario.Plain(2, 1), simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		ids.Store(p.Client(), os.Getpid())
	}))
	first, _ := ids.Load("c1")
	second, _ := ids.Load("c2")
	if err != nil || first == second {
		t.Errorf("want two process IDs, got %v and %v (%v)", first, second, err)
	}
}
