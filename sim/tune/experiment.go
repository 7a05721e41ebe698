package tune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"driftlock/internal/job"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/internal/driftfactor"
	engine "driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report/progress"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/sweep"
	"driftlock/sim/tune/grid"
)

// An Experiment is a sweep: it runs the same seeds with every combination of the values of its axes.
// Every field has a default.
type Experiment struct {
	// Axes are the settings that vary, or that differ from their defaults.
	Axes []Dimension

	// Workload runs on every client. A call of Process.Fatalf or a panic counts as a violation. Work
	// after a lease's deadline does only in a write of Process.Resource or a section of Process.Critical.
	// If Workload is nil, a client holds one lease to its deadline and renews another.
	//
	// If it passes options to Process.Lock or asks for a TTL of its own, the result shows those settings.
	//
	// Each name that it gives to Process.Reached becomes a column with the calls per run, and their 95% confidence interval.
	//
	// A run lasts for two turns of each client, up to ten clients, and two more. A turn is the
	// longest of the TTL and the durations on your own axes. For longer runs, or to compare counts
	// across those axes, set Until in Edit.
	Workload func(p *sim.Process, s Setting)

	// Edit changes each scenario before it runs, for example to add a fault or to set Until.
	Edit func(sc *sim.Scenario, s Setting)

	// Options apply to every run. A workload with goroutines, package time or a Redis client needs
	// simtest.InBubble(t). With any option, one run is made at a time: bubbles share crypto/rand.
	// Users and hosts get the setting of their cell from [SettingOf].
	Options []sim.Option

	Runs int    // for each cell; 0: 300
	Seed uint64 // the first; 0: 1
	Jobs int    // how many runs are made at once; 0: one for each processor
}

// Run runs the experiment, and shows its progress on standard error. A violation is no error: see the cells.
// If ctx is canceled or a run cannot be made, Run returns the grid so far, with the error. With simtest.InBubble(t)
// it also does shortly before the -timeout of go test, and prints that grid.
//
// The command of a violation sets DRIFTLOCK_RUN. Run then makes only that run, prints its trace, and
// returns the violation as an error.
func (e Experiment) Run(ctx context.Context) (*grid.Grid, error) {
	s, err := e.sweep()
	if err != nil {
		return nil, fmt.Errorf("tune: %w", err)
	}
	s.AssumeOscillators()
	if s.Axis(sweep.Drift).Values == nil {
		s.SetClocks(driftfactor.Question{Error: driftfactor.DefaultError})
		s.LacksClocks = true
	}
	if e.Workload != nil && s.Axis(sweep.Clients).Values == nil {
		s.Axes = append(s.Axes, Clients(2).axis())
	}
	var result sweep.Result
	cell, seed, err := runToReplay(s)
	if err != nil {
		return nil, err
	}
	if cell >= 0 {
		err := s.Replay(os.Stdout, cell, seed, &result)
		return s.Grid(&result, false), err
	}
	total := s.Total(job.Whole)
	ctx, cancel := s.BeforeTimeout(ctx)
	defer cancel()
	line := job.NewProgress(os.Stderr, 0, total, 0)
	if len(e.Options) > 0 || line == nil && e.Workload != nil { // the user's code may take long for one run
		line, s.Progress = nil, progress.Start("sweeping", progress.ToStderr("tune"))
	}
	defer s.Progress.Stop()
	defer line.Clear()
	err = s.Run(ctx, job.Whole, &result, func() error {
		line.Update(result.Done, result.Violations)
		return nil
	})
	if result.Done < total {
		err = fmt.Errorf("tune: stopped after %d of %d runs: %w", result.Done, total, cmp.Or(err, context.Cause(ctx)))
	}
	g := s.Grid(&result, err == nil)
	showIfCut(g, err)
	return g, err
}

// Margins measures the drift margin of the workload in each cell, as simtest.Margins does for one space. It is the experiment for
// a lease of your own, wherever that is kept. The space is sim.Service() with your setters, and Options needs simtest.InBubble(t).
//
// The axes change the space. They may be your own, Drifts, Skews, TTLs, Factors, Buffers, Latencies, Servers and Clients. Yours
// come first in the grid. Its answer names the values of the first axis for which no overlap was found, and where the margin
// crosses zero. Runs and Jobs have no effect.
//
// A negative margin is no error. If ctx is canceled, the -timeout of go test is near or the workload panics, Margins returns the
// grid so far, with the error.
//
// A cell with a negative margin has a Violation, whose command sets DRIFTLOCK_RUN. Margins then measures only that cell, prints
// the run with its least margin, and returns that margin as an error.
func (e Experiment) Margins(ctx context.Context, space sim.Space) (*grid.Grid, error) {
	s, err := e.sweep()
	if err != nil {
		return nil, fmt.Errorf("tune: %w", err)
	}
	if e.Workload == nil || world.RulesOf(e.Options...).Test == nil {
		return nil, errors.New("tune: Margins needs a Workload, and simtest.InBubble(t) among the Options")
	}
	margins, err := sweep.NewMarginSweep(s, engine.Space(space))
	if err != nil {
		return nil, fmt.Errorf("tune: %w", err)
	}
	cell, _, err := runToReplay(s)
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.BeforeTimeout(ctx)
	defer cancel()
	s.Progress = progress.Start("measuring", progress.ToStderr("tune"))
	defer s.Progress.Stop()
	var g *grid.Grid
	if cell >= 0 {
		g, err = margins.Replay(ctx, os.Stdout, cell)
	} else {
		g, err = margins.Run(ctx)
	}
	showIfCut(g, err)
	if err != nil {
		err = fmt.Errorf("tune: %w", err)
	}
	return g, err
}

// runToReplay returns the cell and the seed that DRIFTLOCK_RUN names. The cell is -1 if the whole sweep must run.
func runToReplay(s *sweep.Sweep) (cell int, seed uint64, err error) {
	address := os.Getenv(sweep.ReplayVariable)
	if address == "" {
		return -1, 0, nil
	}
	if cell, seed, err = s.Locate(address); err != nil {
		return 0, 0, fmt.Errorf("tune: %w", err)
	}
	if cell < 0 {
		fmt.Fprintf(os.Stderr, "tune: %s is no run of this experiment, so all of it runs\n", address)
	}
	return cell, seed, nil
}

// showIfCut prints the cells of a sweep that the deadline of go test has ended, because a test that gets an error seldom does.
func showIfCut(g *grid.Grid, err error) {
	if g != nil && errors.Is(err, sweep.ErrTimeout) {
		fmt.Fprintf(os.Stderr, "tune: -timeout ends the sweep. These are its cells so far:\n%v\n", g)
	}
}

// Save writes a report to a folder: sweep.csv, sweep.json, and index.html, a self-contained page with
// plots. It replaces an earlier report, and no other file.
func Save(dir string, g *grid.Grid) error { return sweep.Save(dir, g) }

// sweep returns the checked sweep of the experiment.
func (e Experiment) sweep() (*sweep.Sweep, error) {
	if e.Runs < 0 || e.Jobs < 0 {
		return nil, errors.New("the numbers of runs and jobs must not be negative")
	}
	s := &sweep.Sweep{Jobs: e.Jobs, Options: e.Options, Scale: e.turn}
	s.Runs = uint64(cmp.Or(e.Runs, sweep.DefaultRuns))
	s.Seed = cmp.Or(e.Seed, 1)
	s.Caller = driftfactor.Experiment
	for _, d := range e.Axes {
		if d == nil {
			return nil, errors.New("an axis is nil")
		}
		s.Axes = append(s.Axes, d.axis())
	}
	if err := judge.CheckOptions(e.Workload != nil, e.Options); err != nil {
		return nil, err
	}
	if r := world.RulesOf(e.Options...); r.MinMargin != nil || len(r.Accepted) > 0 {
		return nil, errors.New("a sweep counts every violation and has margins of its own: " +
			"leave out simtest.MinMargin and simtest.Accept")
	}
	if e.Workload != nil {
		s.Workload = func(p *world.Process, values sweep.Setting) { e.Workload((*sim.Process)(p), Setting{values}) }
	}
	if e.Edit != nil {
		s.Edit = func(sc *sim.Scenario, values sweep.Setting) { e.Edit(sc, Setting{values}) }
	}
	if len(e.Options) > 0 {
		s.Jobs = 1
	}
	readsAxes := e.Workload != nil || e.Edit != nil
	if readsAxes || len(e.Options) > 0 {
		s.Program = cmdline.OfCaller()
	}
	if !readsAxes && slices.ContainsFunc(s.Axes, func(a sweep.Axis) bool { return a.Labels != nil }) {
		return nil, errors.New("an axis of your own needs a Workload or an Edit that reads it")
	}
	return s, s.Check()
}

// turn returns the longest of the TTL and the user's own durations in a cell.
func (e Experiment) turn(values sweep.Setting) time.Duration {
	s := Setting{values}
	longest := s.TTL()
	for _, d := range e.Axes {
		if v, ok := d.(Variable[time.Duration]); ok {
			longest = max(longest, v.In(s))
		}
	}
	return longest
}
