package simtest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/cmdline"
	"driftlock/internal/harness/checkjob"
	"driftlock/internal/harness/judge"
	"driftlock/internal/job"
)

// This file runs the shards of a search as processes of the test binary. The test's own process takes the first.

// workerVariable tells a worker which call of Check in its test is meant.
const workerVariable = "DRIFTLOCK_WORKER"

// workerGrace is how long a worker has to end by itself when its parent no longer waits for it.
const workerGrace = 10 * time.Second

// A crew is what the processes of one search share: a folder with their records, and with a claim for each failure, so that
// only one of them shrinks it. The methods do for nil what a search does alone.
type crew struct {
	folder    string
	goesOn    bool // after a failure
	dismissed atomic.Bool
}

func (c *crew) claimOf(signature string) string {
	if !c.goesOn { // the first failure stands for all
		signature = ""
	}
	return filepath.Join(c.folder, fmt.Sprintf("%.8x.claim", sha256.Sum256([]byte(signature))))
}

// claims reports whether the caller is the first with a failure.
func (c *crew) claims(signature string) bool {
	return c == nil || !errors.Is(os.Mkdir(c.claimOf(signature), 0o777), os.ErrExist)
}

// stops reports whether the search is over for all.
func (c *crew) stops() bool {
	if c == nil {
		return false
	}
	_, err := os.Stat(c.claimOf(""))
	return err == nil || c.dismissed.Load()
}

// testAgain returns a command that runs a test in another process, with the same flags and some more. Those of go test
// would make it overwrite logs and profiles.
func testAgain(t *testing.T, timeout time.Duration, flags ...string) *exec.Cmd {
	var args []string
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.short" {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	args = append(args, "-test.run="+cmdline.RunPattern(t.Name()), "-test.timeout="+timeout.String())
	binary, err := os.Executable()
	cmd := exec.Command(binary, append(args, flags...)...)
	cmd.Err = errors.Join(err, cmd.Err)
	cmd.Env, cmd.Dir = os.Environ(), home
	return cmd
}

// A worker is another process with a shard.
type worker struct {
	shard  job.Shard
	cmd    *exec.Cmd
	leash  io.Closer // its standard input, whose end tells it to stop
	output bytes.Buffer
	err    error // of its start, or its end
}

// searchOn searches with so many processes.
func (s *searcher) searchOn(processes uint64) {
	s.t.Helper()
	if processes <= 1 {
		s.searchShare(s.Shard)
		return
	}
	s.crew = &crew{folder: s.t.TempDir(), goesOn: s.how.time > 0}
	for signature := range s.search.Reported {
		s.crew.claims(signature)
	}
	shards := s.Shard.Split(processes)
	var workers []*worker
	for _, shard := range shards[1:] {
		w := s.startWorker(shard)
		defer w.dismiss()
		workers = append(workers, w)
	}
	s.searchShare(shards[0])
	for _, w := range workers {
		if s.isDone && len(s.Result.Failures) > 0 {
			w.dismiss()
		}
	}
	for _, w := range workers {
		s.join(w)
	}
}

func (s *searcher) startWorker(shard job.Shard) *worker {
	var timeout time.Duration
	if deadline, ok := s.t.Deadline(); ok {
		timeout = max(time.Until(deadline)-time.Second, time.Second)
	}
	w := &worker{shard: shard}
	w.cmd = testAgain(s.t, timeout, fmt.Sprint("-rapid.seed=", s.seed),
		fmt.Sprintf("-%s=%v", shardSetting.name, shard), fmt.Sprintf("-%s=%s", recordsSetting.name, s.crew.folder))
	w.cmd.Env = append(w.cmd.Env, workerVariable+"="+strconv.Itoa(s.reporter.check))
	w.cmd.Stdout, w.cmd.Stderr, w.cmd.WaitDelay = &w.output, &w.output, time.Second
	w.leash, w.err = w.cmd.StdinPipe()
	if w.err == nil {
		w.err = w.cmd.Start()
	}
	return w
}

func (w *worker) isRunning() bool { return w.err == nil && w.cmd.ProcessState == nil }

func (w *worker) wait() {
	if w.isRunning() {
		w.err = w.cmd.Wait()
	}
}

// dismiss tells a worker to stop, and waits until it has.
func (w *worker) dismiss() {
	if !w.isRunning() {
		return
	}
	w.leash.Close()
	killer := time.AfterFunc(workerGrace, func() { w.cmd.Process.Kill() })
	defer killer.Stop()
	w.wait()
}

// join adds the result of a worker. If that is of no use, this process searches its shard too.
func (s *searcher) join(w *worker) {
	s.t.Helper()
	w.wait()
	record, err := job.Load[checkjob.Plan, checkjob.Result](recordOf(s.crew.folder, s.Plan, w.shard))
	trouble := ""
	switch output := strings.TrimSpace(w.output.String()); {
	case err == nil && len(record.Result.Failures) > 0:
		if w.err != nil { // it has died meanwhile, or the code has written to its log
			s.t.Logf("worker %v: %v\n%s", w.shard, w.err, output)
		}
	case err != nil || !record.Finished:
		trouble = fmt.Sprintf("has died: %v\n%s", errors.Join(w.err, err), output)
	case !s.Result.Fits(&record.Result):
		trouble = "is of no use: " + checkjob.ErrOtherEntries.Error()
	case w.err != nil:
		s.t.Errorf("worker %v has failed beside its search: %v\n%s", w.shard, w.err, output)
	}
	switch {
	case trouble == "":
		s.Result.Add(&record.Result)
	case len(s.Result.Failures) == 0:
		announce(s.t, fmt.Sprintf("this process searches shard %v too, because its worker %s", w.shard, trouble))
		s.Result.Add(s.standIn(w.shard))
	}
}

// standIn searches the shard of a worker.
func (s *searcher) standIn(shard job.Shard) *checkjob.Result {
	s.t.Helper()
	c := &check{s.reporter, judge.NewSearch(s.judge, s.space), s.space}
	other := c.newSearcher(searchFlags{time: s.how.time, shard: shard}, s.seed)
	other.searchShare(shard)
	return &other.Result
}

// workForParent is Check in a worker. It ends the test if this is the call that is meant.
func (c *check) workForParent(call string, how searchFlags) {
	if call != strconv.Itoa(c.check) {
		return
	}
	s := c.newSearcher(how, searchSeed())
	s.crew = &crew{folder: how.records, goesOn: how.time > 0}
	go func() {
		io.Copy(io.Discard, os.Stdin) // until the parent closes it, or dies
		s.crew.dismissed.Store(true)
		time.Sleep(workerGrace)
		if self, err := os.FindProcess(os.Getpid()); err == nil { // os.Exit might end only a simulated program
			self.Kill()
		}
	}()
	s.searchShare(how.shard)
	s.Finished = true
	s.record()
	c.t.SkipNow()
}
