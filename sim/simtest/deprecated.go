package simtest

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/catalog"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// Bubble is Check for code that uses goroutines, channels, package time and go-redis.
//
// Deprecated: Use [Check], which runs such code too.
func Bubble(t *testing.T, sp sim.Space, w sim.Workload, opts ...sim.Option) {
	t.Helper()
	Check(t, sp, w, opts...)
}

// A Row is the result of [Report].
//
// Deprecated: See [Report].
type Row struct {
	Lock  string
	Cells []Cell // one for each scenario
}

// A Cell compares a lock with that of package redlock in one scenario.
//
// Deprecated: See [Report].
type Cell struct {
	Scenario string
	Claim    string          // the scenario's subject, such as "clocks"
	Broken   []sim.Invariant // what the lock violated
	Redlock  []sim.Invariant // what package redlock violated
	Text     string          // the first violation
	Err      error           // the lock panicked, or the run failed
}

// Worse reports whether the run failed, or the lock violated an invariant that redlock kept.
func (c Cell) Worse() bool {
	keptByRedlock := func(i sim.Invariant) bool { return !slices.Contains(c.Redlock, i) }
	return c.Err != nil || slices.ContainsFunc(c.Broken, keptByRedlock)
}

// Report runs the catalogue of known failures with your lock and with that of package redlock, and
// logs the comparison. It fails t only if the lock blocks outside the simulator or is never granted.
//
// Deprecated: Use Check(t, space, nil, sim.LockedBy(lock)), which searches for violations and shrinks them.
func Report(t testing.TB, name string, lock func(p *sim.Process) redlock.Locker) Row {
	t.Helper()
	row, grants := Row{Lock: name}, 0
	for _, sc := range reportScenarios(t) {
		sc.Lock.Kind, sc.Lock.Flaws = "", nil
		reference, err := sim.Test(sc)
		if err != nil {
			t.Fatalf("%s: %v", sc.Name, err)
		}
		v, err := testRecovering(sc, sim.LockedBy(lock))
		if errors.Is(err, world.ErrStuck) {
			t.Fatalf("%s: %v", sc.Name, err)
		}
		cell := Cell{Scenario: sc.Name, Claim: sc.Claim, Broken: v.Broken(), Redlock: reference.Broken(), Err: err}
		if !v.OK() {
			cell.Text = v.Violations[0].Text
		}
		row.Cells = append(row.Cells, cell)
		grants += len(v.Leases)
	}
	t.Logf("\n%s", row)
	if grants == 0 {
		t.Fatalf("%s granted no lock in %d scenarios", name, len(row.Cells))
	}
	return row
}

// reportScenarios returns the catalogue without its scheduled jobs, which call methods that a lock
// written for Report need not have.
func reportScenarios(t testing.TB) (all []sim.Scenario) {
	t.Helper()
	runsJobs := func(c scenario.Client) bool {
		return slices.ContainsFunc(c.Steps, func(s scenario.Step) bool { return s.Do == "tick" })
	}
	files, _ := fs.Glob(catalog.Files, "*.json") // the pattern is valid
	for _, file := range files {
		text, _ := catalog.Files.ReadFile(file) // the file is embedded
		sc, err := scenario.Parse(file, text)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(sc.Clients, runsJobs) {
			all = append(all, sc)
		}
	}
	return all
}

// testRecovering is sim.Test, but returns the panic of a process as an error.
func testRecovering(sc sim.Scenario, opts ...sim.Option) (v sim.Verdict, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return sim.Test(sc, opts...)
}

// String returns a Markdown table of the scenarios in which each lock held, and then the violations.
func (r Row) String() string {
	var claims []string
	for _, c := range r.Cells {
		claims = append(claims, c.Claim)
	}
	slices.Sort(claims)
	head, rule, own, reference := "| held in |", "|---|", "| "+r.Lock+" |", "| redlock |"
	for _, claim := range append(slices.Compact(claims), "all") {
		head += " " + claim + " |"
		rule += "---|"
		own += r.share(claim, func(c Cell) bool { return len(c.Broken) == 0 && c.Err == nil })
		reference += r.share(claim, func(c Cell) bool { return len(c.Redlock) == 0 })
	}
	return strings.Join([]string{head, rule, own, reference, r.violations()}, "\n")
}

// share returns the table cell that counts the scenarios of a claim in which a lock held.
func (r Row) share(claim string, held func(Cell) bool) string {
	good, all := 0, 0
	for _, c := range r.Cells {
		if claim == "all" || claim == c.Claim {
			all++
			if held(c) {
				good++
			}
		}
	}
	return fmt.Sprintf(" %d of %d |", good, all)
}

func (r Row) violations() string {
	var worse, same string
	for _, c := range r.Cells {
		switch {
		case c.Err != nil:
			worse += fmt.Sprintf("  %s: %v\n", c.Scenario, c.Err)
		case c.Worse():
			worse += fmt.Sprintf("  %s: %v: %s\n", c.Scenario, c.Broken, c.Text)
		case len(c.Broken) > 0:
			same += fmt.Sprintf("  %s: %v\n", c.Scenario, c.Broken)
		}
	}
	if worse != "" {
		worse = "\nBroken where redlock is not:\n" + worse
	}
	if same != "" {
		same = "\nBroken as redlock is:\n" + same
	}
	return worse + same
}
