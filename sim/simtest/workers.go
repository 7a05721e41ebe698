package simtest

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"driftlock/internal/job"
	"driftlock/sim/internal/check/checkjob"
	"driftlock/sim/internal/check/progress"
)

// This file runs the shards of a search as processes of the test binary. The test's own process takes the first.

// workerVariable has the order of a worker.
const workerVariable = "DRIFTLOCK_WORKER"

// An order says which call of Check a worker is for, and when its parent must have the result.
type order struct {
	Test  string
	Call  int
	Start start
}

// A workerGroup is what the processes of one search share: a folder with their records, and with a claim for each failure, so that
// only one of them shrinks it. The methods do for nil what a search does alone.
type workerGroup struct {
	folder string
	goesOn bool // after a failure

	lastRead time.Time // when the parent last looked for news of its workers
}

func (g *workerGroup) claimOf(signature string) string {
	if !g.goesOn { // the first failure stands for all
		signature = ""
	}
	return filepath.Join(g.folder, fmt.Sprintf("%.8x.claim", sha256.Sum256([]byte(signature))))
}

// claims reports whether the caller is the first with a failure.
func (g *workerGroup) claims(signature string) bool {
	return g == nil || !errors.Is(os.Mkdir(g.claimOf(signature), 0o777), os.ErrExist)
}

// stops reports whether the search is over for all.
func (g *workerGroup) stops() bool {
	if g == nil {
		return false
	}
	_, err := os.Stat(g.claimOf(""))
	return err == nil
}

// A worker is another process with a shard.
type worker struct {
	*subprocess
	shard  job.Shard
	output bytes.Buffer
}

// searchShares searches with as many processes as the user has asked for.
func (s *searcher) searchShares() {
	s.t.Helper()
	shards := s.how.shares()
	s.Result.Shares = len(shards)
	if len(shards) == 1 {
		s.searchShare()
		return
	}
	s.group = &workerGroup{folder: s.t.TempDir(), goesOn: s.how.time > 0}
	for _, signature := range s.search.Reported() {
		s.group.claims(signature)
	}
	var workers []*worker
	for _, shard := range shards[1:] {
		workers = append(workers, s.startWorker(shard))
	}
	defer s.dismiss(workers)
	s.searchShare()
	if s.isDone && len(s.Result.Failures) > 0 && s.how.time == 0 { // their results are of no use
		return
	}
	for _, w := range workers {
		s.judge.Progress.Show(progress.Stage{Text: fmt.Sprint("waiting for worker ", w.shard), Ends: s.budget.Budget})
		s.await(w)
		s.join(w)
	}
}

func (s *searcher) startWorker(shard job.Shard) *worker {
	var timeout time.Duration
	if deadline, ok := s.t.Deadline(); ok {
		timeout = max(time.Until(deadline), time.Second)
	}
	w := &worker{shard: shard}
	w.subprocess = testAgain(s.t, timeout, fmt.Sprint("-rapid.seed=", s.start.Seed),
		fmt.Sprintf("-%s=%v", shardSetting.name, shard), fmt.Sprintf("-%s=%s", recordsSetting.name, s.group.folder))
	text, _ := json.Marshal(order{s.t.Name(), s.nthCheck, s.start}) // its types can't fail
	w.cmd.Env = append(w.cmd.Env, workerVariable+"="+string(text))
	w.cmd.Stdout, w.cmd.Stderr, w.cmd.WaitDelay = &w.output, &w.output, time.Second
	w.start()
	return w
}

// dismiss tells the workers to stop, and waits until they have.
func (s *searcher) dismiss(workers []*worker) {
	until := time.Now().Add(grace)
	if last := s.lastMoment(); !last.IsZero() && last.Before(until) {
		until = last
	}
	for _, w := range workers {
		w.dismiss()
	}
	for _, w := range workers {
		w.wait(until)
	}
}

// newsEvery is how often the parent looks for what its workers have found.
const newsEvery = 200 * time.Millisecond

// tell shows a failure at once, if its report must wait for the end of the search. A worker leaves that to its parent.
func (s *searcher) tell(headline string) {
	s.t.Helper()
	headline, _, _ = strings.Cut(headline, "\n")
	if s.invoked.order != nil {
		file := filepath.Join(s.group.folder, fmt.Sprintf("%d-%d.news", s.Shard.Index, len(s.Result.Failures)))
		_ = os.WriteFile(file, fmt.Appendf(nil, "worker %v has found: %s", s.Shard, headline), 0o666) // the record has it too
	} else if s.how.time > 0 {
		announce(s.t, "found: "+headline)
	}
}

// showNews prints what workers have told since the last call.
func (s *searcher) showNews() {
	if s.group == nil || s.invoked.order != nil || time.Since(s.group.lastRead) < newsEvery {
		return
	}
	s.group.lastRead = time.Now()
	entries, _ := os.ReadDir(s.group.folder) // the records have the failures too
	for _, entry := range entries {
		file := filepath.Join(s.group.folder, entry.Name())
		if filepath.Ext(file) != ".news" {
			continue
		}
		if text, _ := os.ReadFile(file); len(text) > 0 && os.Remove(file) == nil {
			announce(s.t, string(text))
		}
	}
}

// await waits until a worker has ended, and shows the news of all meanwhile.
func (s *searcher) await(w *worker) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.wait(s.lastMoment())
	}()
	for {
		if s.isCancelled() {
			w.dismiss()
		}
		select {
		case <-ended:
			return
		case <-time.After(newsEvery):
			s.showNews()
		}
	}
}

// join adds the result of a worker. If that is of no use, this process searches its shard too.
func (s *searcher) join(w *worker) {
	s.t.Helper()
	record, err := job.Load[checkjob.Plan, checkjob.Result](recordOf(s.group.folder, s.Plan, w.shard))
	hasFailed := err == nil && checkjob.Decide(record).Status == checkjob.Failed
	trouble := ""
	switch output := strings.TrimSpace(w.output.String()); {
	case s.isCancelled():
		trouble = "was interrupted"
	case err == nil && !record.Finished && w.cmd.ProcessState.Exited(): // and was not killed, as for lack of memory
		report := fmt.Sprintf("the test binary has crashed in worker %v (%s): %v\n%s", w.shard, s.Result.Source(), w.err, output)
		crash := checkjob.Failure{Signature: "a crash", Report: report, Brief: "the test binary has crashed"}
		s.Result.Add(&checkjob.Result{Failures: append(record.Result.Failures, crash)})
		return
	case err != nil || !record.Finished:
		trouble = fmt.Sprintf("has died: %v\n%s", cmp.Or(w.err, err), output)
	case !s.Result.Fits(&record.Result):
		trouble = "is of no use: " + checkjob.ErrOtherEntries.Error()
	case hasFailed && w.err != nil: // the code has written to its log
		s.t.Logf("worker %v:\n%s", w.shard, output)
	}
	if trouble == "" {
		s.Result.Add(&record.Result)
		return
	}

	// A search without a time budget ends at its first failure, so it no longer needs the shard.
	endsAtFailure := s.how.time == 0 && (hasFailed || len(s.Result.Failures) > 0)
	if s.isDone || s.isCancelled() || endsAtFailure {
		announce(s.t, fmt.Sprintf("worker %v %s", w.shard, trouble))
	} else {
		announce(s.t, fmt.Sprintf("this process searches shard %v too, because its worker %s", w.shard, trouble))
		s.Result.Add(s.standIn(w.shard))
	}
	if hasFailed {
		s.Result.Add(&checkjob.Result{Failures: record.Result.Failures, Problem: record.Result.Problem})
	}
}

// lastMoment returns until when a worker may run, or zero. That is between the interruption of its run and that of go test.
func (s *searcher) lastMoment() time.Time {
	timeout, ok := s.t.Deadline()
	if !ok {
		return time.Time{}
	}
	return s.budget.Interrupt.Add(timeout.Sub(s.budget.Interrupt) * 2 / 3)
}

// standIn searches the shard of a worker. It makes the whole usual search, also if the time budget is spent.
func (s *searcher) standIn(shard job.Shard) *checkjob.Result {
	s.t.Helper()
	from := s.start
	from.Limits.Budget = time.Time{}
	other := s.newSearcher(searchFlags{time: s.how.time, shard: shard}, from)
	other.search.MarkReported(s.search.Reported()...)
	other.searchShare()
	other.Result.Coverage.NoteEnd(other.isDone, 0)
	return &other.Result
}

// workForParent is Check in a worker. It ends the test if this is the call that is meant. Only the record counts, because
// what the test does besides may well fail without the other calls.
func (c *check) workForParent(how searchFlags) {
	if c.invoked.order.Test != c.t.Name() || c.invoked.order.Call != c.nthCheck {
		return
	}
	how.workers = 0 // the worker has the flags of its parent
	s := c.newSearcher(how, c.invoked.order.Start)
	s.group = &workerGroup{folder: how.records, goesOn: how.time > 0}
	s.file.IsTemporary = true
	if c.t.Failed() { // then it would not notice that the code fails it
		c.t.FailNow()
	}
	s.record() // tells the parent that a crash is one of the search
	s.searchShare()
	if c.t.Failed() && checkjob.Decide(s.Record).Status != checkjob.Failed { // as by the race detector
		s.Result.Problem = fmt.Sprintf("the test has failed in worker %v", how.shard)
	}
	s.finish(0) // the parent knows what -timeout has cut
	c.t.SkipNow()
}
