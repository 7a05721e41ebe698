package simtest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"time"

	"driftlock/clock"
	"driftlock/internal/cmdline"
	"driftlock/internal/harness/checkjob"
	"driftlock/internal/harness/judge"
	"driftlock/internal/job"
	"driftlock/sim"
)

// A searcher makes the search of one shard, and keeps its record.
type searcher struct {
	*check
	*checkjob.Record
	how      searchFlags
	seed     uint64
	budget   budget
	progress *progress
	crew     *crew // nil: no other process searches beside it
	drawn    int   // scenarios
	ballast  []byte
	isDone   bool // a failure has ended the search
}

func (c *check) newSearcher(how searchFlags, seed uint64) *searcher {
	plan := checkjob.Plan{Package: cmdline.TestNamed("").Package, Test: c.t.Name(), Call: c.check}
	record := &checkjob.Record{Shard: how.shard, Plan: plan}
	if how.records != "" { // naming the build takes a hash of the test binary
		record = job.NewRecord[checkjob.Plan, checkjob.Result](plan, how.shard)
	}
	record.Result = checkjob.Result{Space: c.space.Name(), Seeds: []uint64{seed}, Coverage: &c.search.Coverage}
	record.Result.HasBudget = how.time > 0
	return &searcher{check: c, Record: record, how: how, seed: seed, budget: c.budget().within(how.time)}
}

// recordOf returns the file of a shard's record. The hash tells apart tests whose names are alike.
func recordOf(folder string, plan checkjob.Plan, shard job.Shard) string {
	name := fmt.Sprintf("%.60s-%.4x-%dof%d.jsonl", plain(plan.Test), sha256.Sum256([]byte(plan.Command())), shard.Index, shard.Of)
	return filepath.Join(folder, name)
}

// record writes the record, if one is wanted.
func (s *searcher) record() {
	s.t.Helper()
	if s.how.records == "" {
		return
	}
	if err := s.Save(recordOf(s.how.records, s.Plan, s.Shard)); err != nil {
		s.t.Errorf("the record of the search could not be written: %v", err)
	}
}

// run tries the saved files, and then searches. The record is written before and after.
func (s *searcher) run() {
	s.t.Helper()
	s.record()
	if s.trySavedFiles() {
		announce(s.t, "searching ("+s.Result.Source()+")")
		s.searchOn(s.how.workers)
	}
	s.Result.Coverage.TimeCut = clock.Duration(s.budget.cutFrom(s.how.time))
	s.Finished = true
	s.record()
}

// trySavedFiles reports whether the search goes on after the scenarios that earlier runs have saved.
func (s *searcher) trySavedFiles() bool {
	s.t.Helper()
	for _, file := range savedFiles(s.t.Name()) {
		if o := s.trySaved(file); o != nil && !s.search.Reported[o.Signature()] && !s.failsAgain(o, file) {
			return false
		}
	}
	return true
}

func (s *searcher) failsAgain(o *judge.Outcome, file string) (goesOn bool) {
	ctx, cancel := context.WithTimeout(context.Background(), shrinkTime(s.t))
	defer cancel()
	why := s.judge.ExplainWithin(ctx, o)
	report := o.Report("in "+file+", which an earlier run has saved", why) + s.footer(o, file, why)
	s.Result.Failures = append(s.Result.Failures, checkjob.Failure{Signature: o.Signature(), Report: report})
	return s.goesOnAfter(o)
}

func (s *searcher) goesOnAfter(o *judge.Outcome) bool {
	s.search.Reported[o.Signature()] = true
	s.isDone = s.isDone || s.how.time == 0 || !o.LetsSearchGoOn()
	s.search.Coverage.Stopped = s.isDone
	return !s.isDone
}

func (s *searcher) stops() bool { return s.isDone || s.crew.stops() }

// searchShare aims faults, and then draws scenarios. With time to spare it aims deeper, and then draws more.
func (s *searcher) searchShare(shard job.Shard) {
	s.t.Helper()
	covered, b := &s.search.Coverage, s.budget.shareOf(shard)
	s.progress = newProgress(s.t, covered, s.crew != nil)
	s.judge.BeforeRun, s.judge.Distinguishes = s.beforeRun, s.how.time > 0
	s.search.Shard, s.search.OnFailure = shard, s.foundByAiming
	s.search.Aim(func() bool { return !s.stops() && b.mayAim(covered.AimedRuns()) })
	s.noteShortfall(b, s.draw(shard, b))
	if s.how.time > 0 && !s.stops() && !b.isOver() {
		s.search.Deepen(func() bool { return !s.stops() && !b.isOver() })
		s.draw(shard, b.withoutLimit())
	}
	if !s.stops() && len(s.Result.Failures) == 0 && s.Result.Problem == "" {
		s.conclude(shard, b)
	}
}

// beforeRun also gives a search that is not over at once some ballast. Runs make much garbage and keep little, so the collector
// would run all the time. Memory that is never touched makes it wait, without a change to its settings.
func (s *searcher) beforeRun(sc sim.Scenario) {
	const after, size = 100 * time.Millisecond, 32 << 20
	if s.ballast == nil && time.Since(s.budget.began) > after {
		s.ballast = make([]byte, size)
	}
	s.progress.beforeRun(sc)
}

func (s *searcher) draw(shard job.Shard, b budget) stopReason {
	s.t.Helper()
	for !s.stops() {
		if reason := b.stop(s.drawn, s.search.Coverage.Undecided()); reason != goOn {
			return reason
		}
		n := shard.Offset(uint64(s.drawn)) + 1
		s.drawn++
		where := fmt.Sprintf("in scenario %d (%s)", n, s.Result.Source())
		if flagOf[bool]("v") || flagOf[bool]("log") {
			announce(s.t, where)
		}
		if o := s.search.Seed(s.seed<<32 ^ s.seed>>32 ^ n); o != nil { // so that small seeds share no scenario
			s.found(o, where, n)
		}
	}
	return goOn
}

// noteShortfall says so if the time has ended the scenarios. Only -timeout can make that a failure.
func (s *searcher) noteShortfall(b budget, reason stopReason) {
	s.t.Helper()
	switch {
	case reason == budgetOver && b.explicit:
		s.search.Coverage.Undrawn = max(0, b.count-s.drawn)
	case reason == budgetOver:
		s.search.Coverage.Undrawn = max(0, b.least-s.drawn)
	case reason != deadlineNear:
	case b.explicit || s.drawn < b.needed():
		s.Result.Problem = cutShort(s.drawn, b.count)
	default:
		s.t.Log(cutShort(s.drawn, b.count))
	}
}

// conclude makes the control, and repeats a scenario.
func (s *searcher) conclude(shard job.Shard, b budget) {
	s.t.Helper()
	if err := s.search.Control(); err != nil {
		s.Result.Problem = err.Error()
	}
	if shard.Index == 1 && s.Result.Problem == "" && (b.deadline.IsZero() || time.Now().Before(b.deadline)) {
		s.search.Repeat()
	}
}

func (s *searcher) foundByAiming(o *judge.Outcome) (goesOn bool) {
	s.t.Helper()
	return s.found(o, fmt.Sprintf("in aimed run %d (%s)", s.search.Coverage.AimedRuns(), s.Result.Source()), 1)
}

// found deals with a failure, after which so many scenarios would repeat it.
func (s *searcher) found(o *judge.Outcome, where string, scenarios uint64) (goesOn bool) {
	s.t.Helper()
	nth := len(s.Result.Failures)
	note := func(f checkjob.Failure) {
		s.Result.Failures = append(s.Result.Failures[:nth], f)
		s.record()
	}
	note(checkjob.Failure{Signature: o.Signature(), Report: o.Report(where, nil)}) // before the claim ends the others' search
	if !s.crew.claims(o.Signature()) {
		s.Result.Failures = s.Result.Failures[:nth]
		s.record()
		return s.goesOnAfter(o)
	}
	if !o.SharesMemory() {
		s.progress.found(o.Headline(where))
	}
	flags := []string{fmt.Sprint("-rapid.seed=", s.seed), fmt.Sprint("-rapid.checks=", scenarios)}
	if s.how.time > 0 {
		flags = append(flags, fmt.Sprintf("-%s=%v", timeSetting.name, s.how.time))
	}
	note(s.diagnose(o, where, cmdline.TestNamed(s.t.Name()).Command(flags...), s.shrink, note))
	s.progress.found("")
	return s.goesOnAfter(o)
}
