// Package shrink makes a failing scenario smaller.
package shrink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// A random scenario that fails has many parts that don't matter, and they hide the cause. Say it has 5 servers, 3 clients
// and 4 faults, and two clients hold the lock at once only because c1 is paused for 17.384s. The shrinker tries edits
// such as these:
//
//	remove c3           the run still fails, so the edit stays
//	remove the pause    the run passes, so the edit is undone
//	round its length    the run still fails, so the edit stays
//
// It repeats all edits until none stays. An edit is also undone if its scenario leaves the test's space, or if its run
// has over a quarter more events than the shortest so far.

// Smallest returns the smallest scenario that it can find whose run may be reported in place of a failure. Nothing
// else can be taken away, unless ctx has ended or 20,000 runs were not enough.
//
// It edits the scenario again and again, and keeps each edit with which the failure stays, as shrinksTo says. It
// removes parts (lists.go), and sets fields to their defaults and to round numbers (values.go). An edit doesn't change
// the random numbers of the rest, because each is a hash of what it is for.
func Smallest(
	ctx context.Context, try outcome.Try, sp space.Space, failed *outcome.Outcome, shrinksTo outcome.Sameness,
) scenario.Scenario {
	r := &shrinker{ctx: ctx, space: sp, keepsTTL: sp.Settings().HasTTL, run: try, failed: failed, shrinksTo: shrinksTo}
	r.best = failed.Scenario
	r.best.Claim, r.best.Expect = "", nil // they describe the first scenario

	// Advice must cover the clocks that shrinking takes away.
	r.best.ClockBound = r.best.ClockBound.Including(&r.best)
	r.first = r.best
	nodes, clients := sp.Fewest()
	r.least = map[string]int{"Nodes": nodes, "Clients": clients}
	r.shortest, _ = r.fails(r.best)
	for again := true; again; {
		again = r.removeParts()
		again = r.useDefaults() || again
		again = r.roundNumbers() || again
		again = again || r.tryOtherSeeds()
	}
	if v := failed.Violation; v != nil {
		label(&r.best, &failed.Scenario, v.Invariant, &try(r.best).Verdict)
	}
	return r.best
}

// Violation is Smallest for callers that have no test. The result still violates the invariant keep.
func Violation(
	ctx context.Context, sp space.Space, sc scenario.Scenario, keep scenario.Invariant, opts ...world.Option,
) (scenario.Scenario, error) {
	tester := outcome.NewTester(opts...)
	defer tester.Close()
	o := tester.Plain(sc)
	i := slices.IndexFunc(o.Blamed.Violations, func(x invariants.Violation) bool { return x.Invariant == keep })
	if i < 0 {
		return sc, cmp.Or(o.Err, fmt.Errorf("sim: the scenario does not break %v", keep))
	}
	o = o.FailingBy(o.Blamed.Violations[i])
	if !o.RecursIn(tester.Plain(sc)) {
		return sc, errors.New("sim: two runs of one scenario differ: the code depends on something outside of the simulation")
	}
	return Smallest(ctx, tester.Plain, sp, o, (*outcome.Outcome).ShrinksTo), nil
}

// maxRuns is how many scenarios Smallest runs at most.
const maxRuns = 20_000

// A shrinker shrinks one scenario.
type shrinker struct {
	ctx         context.Context
	space       space.Space
	keepsTTL    bool
	run         outcome.Try
	failed      *outcome.Outcome
	shrinksTo   outcome.Sameness
	least       map[string]int // how many clients and nodes must be left
	first, best scenario.Scenario
	shortest    int // how many events the shortest run had
	runs        int
}

// try edits a copy of the best scenario. If the copy is valid, still fails and is not much
// longer to run, it becomes the best.
func (r *shrinker) try(edit func(*scenario.Scenario)) bool {
	if r.runs >= maxRuns || r.ctx.Err() != nil {
		return false
	}
	c := r.best.Clone()
	edit(&c)
	if c.Check() != nil || reflect.DeepEqual(c, r.best) || !r.inside(c) {
		return false
	}
	r.runs++
	events, fails := r.fails(c)
	if !fails || events > r.shortest+r.shortest/4+8 {
		return false
	}
	r.best, r.shortest = c, min(r.shortest, events)
	return true
}

// fails reports whether a scenario has the failure, and how many events its run then has.
func (r *shrinker) fails(c scenario.Scenario) (events int, fails bool) {
	if IsHarder(c, r.failed.Scenario) {
		return 0, false
	}
	small := r.run(c)
	if !r.shrinksTo(r.failed, small) || isArtifact(r.failed, small) {
		return 0, false
	}
	return small.History.Len(), true
}

// inside reports whether a scenario is still of the space. Code may rely on all that its space has fixed. Steps are
// shrunk along with the rest, whatever has set them.
func (r *shrinker) inside(c scenario.Scenario) bool {
	if r.keepsTTL && c.Lock.TTL != r.first.Lock.TTL { // advice depends on it, so it stays with steps too
		return false
	}
	hasSteps := slices.ContainsFunc(r.first.Clients, func(c scenario.Client) bool { return len(c.Steps) > 0 })
	// A service never has random steps, and shrinking keeps everything that its space has set.
	return hasSteps && !rules.IsService(&r.first) || space.Contains(r.space, c, r.first)
}

// label sets the name, the description and the expectations of a scenario that was made
// smaller.
func label(sc, was *scenario.Scenario, keep scenario.Invariant, v *invariants.Verdict) {
	const shrunk = "-shrunk"
	if was.Name != "" {
		sc.Name = strings.TrimSuffix(was.Name, shrunk) + shrunk
	}
	sc.About = fmt.Sprintf("%v. Made smaller from %s, which had %s.", keep, cmp.Or(was.Name, "a scenario"), SizeOf(*was))
	sc.Expect, sc.Cause = &scenario.Expect{Breaks: v.Broken()}, nil
	if was.Expect != nil {
		sc.Expect.Bug = was.Expect.Bug
	}
	if m, ok := v.Margin(); ok && max(m, -m) < time.Duration(scenario.MaxSpan) { // a larger one means that a lock never ends
		sc.Expect.Margin = new(clock.Duration(m))
	}
}

// SizeOf returns a summary of a scenario, such as "3 servers, 2 clients, 1 fault".
func SizeOf(s scenario.Scenario) (text string) {
	hosts, users := len(s.Hosts()), 0
	for _, c := range s.Clients {
		if c.User {
			users++
		}
	}
	for _, part := range []struct {
		n    int
		what string
	}{
		{len(s.Nodes), "server"}, {len(s.Clients) - hosts, "client"}, {hosts - users, "host"}, {users, "user"},
		{len(s.Faults) + len(s.Aimed), "fault"}, {len(s.Network.Cuts), "cut"}, {len(s.Network.Rules), "rule"},
	} {
		if part.n > 0 {
			text += fmt.Sprintf(", %d %s", part.n, part.what)
		}
		if part.n > 1 {
			text += "s"
		}
	}
	return strings.TrimPrefix(text, ", ")
}
