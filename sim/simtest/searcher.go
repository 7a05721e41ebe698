package simtest

import (
	"crypto/sha256"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"driftlock/clock"
	"driftlock/internal/cmdline"
	"driftlock/internal/harness/checkjob"
	"driftlock/internal/harness/judge"
	"driftlock/internal/harness/progress"
	"driftlock/internal/job"
	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/rules"
	"driftlock/sim"
)

// A searcher makes the search of one shard, and keeps its record.
type searcher struct {
	*check
	*checkjob.Record
	how      searchFlags
	seed     uint64
	budget   budget
	group    *workerGroup // nil: no other process searches beside it
	drawn    int          // scenarios
	ballast  []byte
	freeWork int  // of the judge, that does not count for this search
	isDone   bool // a failure has ended the search

	// firstSeed decides the inputs of the first runs. It is 0 in a shard: each may have another seed, and all must make the same.
	firstSeed uint64
}

func (c *check) newSearcher(how searchFlags, seed uint64) *searcher {
	plan := checkjob.Plan{Package: cmdline.TestNamed("").Package, Test: c.t.Name(), Call: c.check}
	record := &checkjob.Record{Shard: how.shard, Plan: plan}
	if how.records != "" { // naming the build takes a hash of the test binary
		record = job.NewRecord[checkjob.Plan, checkjob.Result](plan, how.shard)
	}
	record.Result = checkjob.Result{Space: c.space.Name(), Seeds: []uint64{seed}, Coverage: &c.search.Coverage}
	record.Result.HasBudget = how.time > 0
	record.Result.SetGate(how.gate)
	b := newBudget(c.t, how.time, c.search.Has(rules.FullSearch), len(c.judge.Products()) > 0)
	s := &searcher{check: c, Record: record, how: how, seed: seed, budget: b}
	if how.shard == job.Whole {
		s.firstSeed = seed
	}
	c.judge.IsInterrupted = func() bool { return c.isCancelled() || isPast(s.budget.Interrupt) }
	c.judge.OnBusyLoop = func(text string) { announce(c.t, text) }
	return s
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
	s.Finished = !s.isCancelled()
	s.record()
}

// recordTest adds to the record if the test has failed by something else than this search. It is for the end of the test,
// at which a panic has not marked t as failed yet.
func (s *searcher) recordTest() {
	hasFailed := s.t.Failed() || callsite.Here().Within("runtime.gopanic")
	if hasFailed && checkjob.Decide(s.Record).Status != checkjob.Failed {
		s.Result.Problem = fmt.Sprintf("the test has failed outside of this call of Check: see the log of shard %v", s.Shard)
		s.record()
	}
}

func (s *searcher) goesOnAfter(o *judge.Outcome) bool {
	s.search.Reported[o.Signature()] = true
	s.isDone = s.isDone || s.how.time == 0 || !o.LetsSearchGoOn()
	s.search.Coverage.Stopped = s.isDone
	return !s.isDone
}

func (s *searcher) stops() bool { return s.isDone || s.isCancelled() || s.group.stops() }

// searchShare makes the usual search of a share, and with a time budget the extra one.
func (s *searcher) searchShare(shard job.Shard) {
	s.t.Helper()
	b := s.budget.shareOf(shard)
	s.freeWork = s.judge.Work
	s.judge.Progress.Follow(func() progress.Stage { return s.stage(b) })
	s.judge.BeforeRun, s.judge.Distinguishes = s.beforeRun, s.how.time > 0
	s.search.Shard, s.search.InputSeed, s.search.OnFailure = shard, s.seed, s.foundByAiming
	s.search.IsShort, s.search.Sequences = b.aimWork < math.MaxInt, sequenceLengths()
	s.search.FirstSeed = s.firstSeed
	s.judge.ShowsRun = cmdline.TestNamed(s.t.Name()).Command(fmt.Sprint("-rapid.seed=", s.seed), fullGateFlag)
	s.aim(b)
	s.drawUsual(shard, b)
	hasTime := func() bool { return s.how.time > 0 && !s.stops() && !isPast(b.Extra) }
	if hasTime() {
		s.search.Deepen(hasTime)
	}
	for !b.explicit && hasTime() {
		s.drawNext(shard)
	}
	if !s.stops() && len(s.Result.Failures) == 0 && s.Result.Problem == "" {
		s.conclude(shard, b)
	}
	if !s.stops() {
		s.Result.Searched++
	}
}

func (s *searcher) work() int { return s.judge.Work - s.freeWork }

// aim makes the usual aimed search.
func (s *searcher) aim(b budget) {
	s.t.Helper()
	covered, reason := &s.search.Coverage, goOn
	asked := s.judge.Work
	s.search.Aim(func() bool {
		owesMargin := s.search.OwesMargin()
		if owesMargin || s.search.IsRacing() { // those take nothing from the rest of the search
			s.freeWork += s.judge.Work - asked
		}
		asked = s.judge.Work
		reason = b.stopAiming(covered.AimedRuns(), s.work()/s.search.AimedParts(), owesMargin)
		return !s.stops() && reason == goOn
	})
	if reason == sizeReached {
		covered.Ledger.EndedBySize()
	}
	s.warnOfCut(reason, "the aimed faults", true)
}

// warnOfCut adds a warning if time has ended a part of the usual search. It gates if a pass needs that part.
func (s *searcher) warnOfCut(reason stopReason, part string, isNeeded bool) {
	const text = "%s has cut the usual search, during %s: raise it."
	if limit := map[stopReason]string{budgetOver: "The time budget", deadlineNear: "-timeout"}[reason]; limit != "" {
		s.search.Coverage.Warn(judge.Warning{Name: rules.TimeCut, Text: fmt.Sprintf(text, limit, part), ByChance: !isNeeded})
	}
}

// beforeRun also gives a search that is not over at once some ballast. Runs make much garbage and keep little, so the collector
// would run all the time. Memory that is never touched makes it wait, without a change to its settings.
func (s *searcher) beforeRun(sim.Scenario) {
	const after, size = 100 * time.Millisecond, 32 << 20
	if s.ballast == nil && time.Since(s.budget.began) > after {
		s.ballast = make([]byte, size)
	}
	s.showNews()
}

// drawUsual tries the random scenarios of the usual search. Only -timeout can make a lack of them a failure.
func (s *searcher) drawUsual(shard job.Shard, b budget) {
	s.t.Helper()
	for ; !s.stops(); s.drawNext(shard) {
		reason := b.stopDrawing(s.drawn, s.work(), s.search.Coverage.Undecided())
		if reason == goOn {
			continue
		}
		s.warnOfCut(reason, "the random scenarios", s.drawn < b.least)
		s.search.Coverage.Undrawn = max(0, b.least-s.drawn)
		if reason == deadlineNear && s.drawn < b.least {
			s.Result.Problem = cutShort(s.drawn, b.least)
		}
		return
	}
}

// drawNext tries the next random scenario of a shard.
func (s *searcher) drawNext(shard job.Shard) {
	s.t.Helper()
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

// conclude makes the control, and repeats a scenario.
func (s *searcher) conclude(shard job.Shard, b budget) {
	s.t.Helper()
	if err := s.search.Control(); err != nil && !s.isCancelled() {
		s.Result.Problem = err.Error()
	}
	if shard.Index > 1 || s.Result.Problem != "" || isPast(b.Deadline) {
		return
	}
	if o := s.search.Repeat(); o != nil {
		s.found(o, fmt.Sprintf("in the repetition of a scenario that had passed (%s)", s.Result.Source()), uint64(s.drawn))
	}
}

func (s *searcher) foundByAiming(o *judge.Outcome) (goesOn bool) {
	s.t.Helper()
	run := "run"
	if len(o.Scenario.Aimed)+len(o.Scenario.Faults)+len(o.Scenario.Network.Cuts) > 0 {
		run = "aimed run"
	}
	return s.found(o, fmt.Sprintf("in %s %d (%s)", run, s.search.Coverage.AimedRuns(), s.Result.Source()), 1)
}

// found deals with a failure, after which so many scenarios would repeat it.
func (s *searcher) found(o *judge.Outcome, where string, scenarios uint64) (goesOn bool) {
	s.t.Helper()
	nth := len(s.Result.Failures)
	if o.Failure == judge.Interrupted && (nth > 0 || s.isCancelled()) {
		return s.goesOnAfter(o)
	}
	note := func(f checkjob.Failure) {
		s.Result.Failures = append(s.Result.Failures[:nth], f)
		s.record()
	}
	note(checkjob.Failure{Signature: o.Signature(), Report: o.Report(where, nil)}) // before the claim ends the others' search
	if !s.group.claims(o.Signature()) {
		s.Result.Failures = s.Result.Failures[:nth]
		s.record()
		return s.goesOnAfter(o)
	}
	if !o.SharesMemory() {
		s.tell(o.Headline(where))
	}
	flags := []string{fmt.Sprint("-rapid.seed=", s.seed), fmt.Sprint("-rapid.checks=", scenarios)}
	if s.how.gate == rules.FullGate {
		flags = append(flags, fullGateFlag)
	}
	if s.how.time > 0 {
		flags = append(flags, fmt.Sprintf("-%s=%v", timeSetting.name, s.how.time))
	}
	note(s.diagnose(o, where, cmdline.TestNamed(s.t.Name()).Command(flags...), s.shrink, note))
	return s.goesOnAfter(o)
}
