package simtest

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
	"driftlock/sim/world"
)

// A failure is how a run failed. At most one of the first six fields is set.
type failure struct {
	broken      *sim.Violation // an invariant was violated
	panicked    *world.Panic   // a process panicked, or called p.Fatalf
	exited      bool           // a process called t.FailNow, or runtime.Goexit
	marked      bool           // a process called t.Errorf, or t.Fail
	err         error          // the scenario could not be run to its end
	unsimulated []string       // what the code needs of Redis, and the servers lack

	history *sim.History
	verdict sim.Verdict
}

// detach copies the memory that the next run would use again.
func (f *failure) detach() {
	if f.history == nil {
		return
	}
	h := *f.history
	h.All, h.Texts = slices.Clone(h.All), slices.Clone(h.Texts)
	f.history = &h
	f.verdict.Blocks, f.verdict.TTLs = slices.Clone(f.verdict.Blocks), slices.Clone(f.verdict.TTLs)
}

// shrinkable reports whether the failure can be recognized in another run.
func (f *failure) shrinkable() bool {
	return f.history != nil && (f.broken != nil || f.panicked != nil || f.exited)
}

// at returns the true time of a shrinkable failure.
func (f *failure) at() int64 {
	switch {
	case f.broken != nil:
		return f.broken.At
	case f.panicked != nil:
		return f.panicked.At
	}
	return f.history.End
}

// kind returns a few words that are the same in each run of a scenario, as rapid demands.
func (f *failure) kind() string {
	switch {
	case f.broken != nil:
		return f.broken.Invariant.String()
	case f.panicked != nil:
		return "the code failed at " + place(f.panicked)
	}
	return "the run did not reach its end"
}

// ofTheLock reports whether a violation is about a lock that reports its leases, and not about the work under it.
func (f *failure) ofTheLock() bool {
	v := f.broken
	if v.Invariant == scenario.StaleWrite {
		return false
	}
	return slices.ContainsFunc(f.history.All, func(e history.Event) bool {
		if v.Lease == nil {
			return e.Kind == history.Wanted || e.Kind == history.Granted
		}
		reports := e.Kind == history.Granted || e.Kind == history.Extended
		return reports && f.history.Text(e.Owner) == v.Lease.Owner
	})
}

// like reports whether another run failed in the same way.
func (f *failure) like(g *failure) bool {
	switch {
	case g == nil:
		return false
	case f.broken != nil:
		return slices.Contains(g.verdict.Broken(), f.broken.Invariant)
	case f.panicked != nil:
		return g.panicked != nil && origin(g.panicked) == origin(f.panicked)
	}
	return f.exited && g.exited
}

// lostLock reports whether a lock ended before it was released.
func (f *failure) lostLock() bool {
	return slices.ContainsFunc(f.verdict.Leases, func(l verdict.Lease) bool {
		return l.RanOut() && l.Deadline <= f.history.End
	})
}

// unfit reports whether an invariant was violated only because the code asks for another TTL than
// the scenario was drawn for.
func (f *failure) unfit(sc *sim.Scenario) bool {
	if f.broken == nil {
		return false
	}
	excused := verdict.Explained(f.broken.Invariant, f.verdict.Unmet)
	return excused && !verdict.Explained(f.broken.Invariant, verdict.Assumptions(sc))
}

// origin returns the type of a panic's value, and the line of code where it happened.
func origin(p *world.Panic) string { return fmt.Sprintf("%T %s", p.Value, place(p)) }

// place returns the line of code where a panic happened.
func place(p *world.Panic) (line string) {
	if frames := ownFrames(p.Stack); len(frames) > 1 {
		line, _, _ = strings.Cut(strings.TrimSpace(frames[1]), " +0x")
	}
	return line
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}

const fatalf = "driftlock/sim/world.(*Process).Fatalf("

// ownFrames returns the part of a stack that belongs to the workload.
func ownFrames(stack string) []string {
	lines := strings.Split(strings.TrimSpace(stack), "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, "panic(") || strings.Contains(l, fatalf) { // in a bubble, Fatalf does not panic
			lines = lines[i:]
			break
		}
	}
	for len(lines) > 2 && hasAnyPrefix(lines[0], "panic(", "runtime.", "pgregory.net/rapid.", fatalf) {
		lines = lines[2:]
	}
	for i, l := range lines {
		if hasAnyPrefix(l, "driftlock/sim/world.(*Process).run(", "driftlock/sim/world.(*World).Do(") {
			return lines[:i]
		}
	}
	return lines
}
