package simlock

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/redis/server"
)

// An obstacle keeps a lock from being tested. Many properties would fail by it and blame the lock, and others would pass
// because they no longer get to what they check.
type obstacle struct {
	text    string   // what it is, and what to do
	knownAs Property // with this one in Lock.Known, the adapter expects the obstacle; may be ""
	failure string   // the detail with which that property fails; "": it is not tested either
}

// end ends the subtest of a property.
func (o *obstacle) end(t *testing.T, row *Row) {
	if row.Property == o.knownAs && o.failure != "" {
		row.Detail = o.failure
		t.FailNow()
	}
	*row = Row{Property: row.Property, Status: NotTested}
	t.SkipNow()
}

// findObstacle returns an obstacle that shows without a search, or nil.
func (l Lock) findObstacle(t *testing.T) *obstacle {
	switch {
	case l.endsWithContext(t):
		return &obstacle{
			knownAs: Renewal, failure: "wrong adapter: see below",
			text: "The lease ends with the context of Acquire, which simlock ends when Acquire has returned. " +
				"It lasts if that context does.\n" +
				"If the lock is meant to work so, use Do in place of Acquire. " +
				"Otherwise let the lock detach its lease, as with context.WithoutCancel.",
		}
	case l.needsNotifications(t):
		return &obstacle{
			knownAs: FreeAfterCrash,
			text: "This lock cannot be tested: its waiters sleep until a keyspace notification comes, " +
				"and the simulated Redis sends none.\n" +
				"That is no fault of the lock. If it can poll instead, let the adapter turn that on.",
		}
	}
	return nil
}

// lackOf returns the obstacle of a lock that uses what the simulated Redis lacks.
func lackOf(names []string) *obstacle {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	const format = "The test has stopped, because the simulated Redis lacks %s. That is no fault of the lock: " +
		"see docs/reference/simulated-redis.md.\nIf the lock works without it, add simtest.AllowCommands(%s) to Options."
	return &obstacle{text: fmt.Sprintf(format, strings.Join(names, ", "), strings.Join(quoted, ", "))}
}

// endsWithContext reports whether a lease ends early if the context of Acquire has ended, and only then. It asks several
// seeds to agree, because a lock that loses leases by chance has another problem.
func (l Lock) endsWithContext(t *testing.T) bool {
	const seeds = 3
	for seed := range uint64(seeds) {
		var isGranted atomic.Bool
		ended := l.try(t, l.holdAfterAcquire(false, &isGranted), seed)
		if ended.Kind != outcome.Fatal || !isGranted.Load() {
			return false
		}
		isGranted.Store(false)
		if kept := l.try(t, l.holdAfterAcquire(true, &isGranted), seed); kept.Failed() || !isGranted.Load() {
			return false
		}
	}
	return true
}

// holdAfterAcquire fails if a lease of Client.Acquire does not last as the adapter promises.
func (l Lock) holdAfterAcquire(keepsContext bool, isGranted *atomic.Bool) experiment {
	const held, when = 3 * oneTTL, "without a fault"
	owner := func(c *client) {
		if c.adapter.Acquire == nil {
			return
		}
		wait := oneTTL / 4
		if keepsContext {
			wait = 2 * held
		}
		ctx, cancel := context.WithTimeout(c.p.Context(), l.duration(wait))
		defer cancel()
		h, err := c.acquireUntil(ctx)
		if err != nil {
			return
		}
		isGranted.Store(true)
		if !keepsContext {
			cancel()
		}
		if !h.keep(l.duration(promptly)) {
			c.fail("the lease ends at once")
		}
		h.mustKeep(held, when)
		h.release()
	}
	rival := func(c *client) {
		if c.at(oneTTL+oneTTL/4) && isGranted.Load() {
			c.compete(oneTTL+held, when)
		}
	}
	roles := []role{owner, rival, patientRival(oneTTL+oneTTL/4, held, when)}
	return l.scripted(script{length: held + 2*oneTTL, roles: roles})
}

// needsNotifications reports whether the test allows keyspace notifications to be missing, although the lock needs them: a
// waiter has subscribed, and sleeps through the expiry of a lock that a new call gets at once.
func (l Lock) needsNotifications(t *testing.T) bool {
	if given := world.RulesOf(l.Options...); !given.Allows(server.KeyspaceEvents) {
		return false
	}
	const crash = oneTTL + oneTTL/4
	var hasOverslept atomic.Bool
	waiter := func(c *client) {
		c.at(crash - promptly)
		isRefused := c.ask(takeover) != nil
		hasOwnLimit := c.until(crash+takeover-2*promptly) > 0
		if isRefused && !hasOwnLimit {
			hasOverslept.Store(c.ask(oneTTL/4) == nil)
		}
	}
	o := l.try(t, l.scripted(script{
		length: crash + takeover + oneTTL, faults: l.crash("c1", crash), roles: []role{holder(oneTTL), waiter},
	}), 0)
	isSubscription := func(gap history.Gap) bool { return gap.Name == server.KeyspaceEvents }
	return hasOverslept.Load() && !o.Failed() && slices.ContainsFunc(o.History.Gaps, isSubscription)
}
