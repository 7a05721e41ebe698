package bubble_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/shrink"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// jobLedger counts how often each job of a run was done.
type jobLedger struct {
	mu  sync.Mutex
	ran map[string]int
}

// newJobService returns an instance on the machine of p. A job that runs twice fails the test.
func newJobService(p *sim.Process, lookFirst bool) *jobService {
	book := p.Shared("ledger", func() any { return &jobLedger{ran: map[string]int{}} }).(*jobLedger)
	return &jobService{
		Redis: simredis.Client(p, p.Nodes()[0]), TTL: time.Minute, Poll: 100 * time.Millisecond, LookFirst: lookFirst,
		Run: func(ctx context.Context, id string) error {
			book.mu.Lock()
			book.ran[id]++
			n := book.ran[id]
			book.mu.Unlock()
			p.Logf("runs job %s", id)
			if n > 1 {
				p.Fatalf("job %s runs again", id)
			}
			select {
			case <-time.After(time.Duration(1+p.Rand("job", 50)) * time.Millisecond):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		},
	}
}

// usesJobService is what happens on each machine: a worker runs, and somebody queues jobs.
func usesJobService(lookFirst bool) sim.Workload {
	return func(p *sim.Process) {
		s := newJobService(p, lookFirst)
		p.Go(func(p *sim.Process) {
			for _, id := range []string{"7", "8", "7"} {
				time.Sleep(time.Duration(p.Rand("think", 200)) * time.Millisecond)
				for range 3 { // an answer may be lost
					w := httptest.NewRecorder()
					s.ServeHTTP(w, httptest.NewRequestWithContext(p.Context(), http.MethodPut, "/jobs/"+id, nil))
					if w.Code == http.StatusAccepted {
						break
					}
				}
			}
		})
		ctx, cancel := context.WithTimeout(p.Context(), 3*time.Second)
		defer cancel()
		s.Work(ctx)
	}
}

// jobsSpace has one Redis server, two or three machines, and clocks that are nearly right. No
// message gets lost: if Redis does not hear that a job is done, the job has to run again.
func jobsSpace() sim.Space { return sim.DriftCovered().Nodes(1, 1).Clients(2, 3).Without("loss") }

// TestJobs: each job runs once.
func TestJobs(t *testing.T) {
	machines.Exclude(t)
	testkit.Thorough(t)
	simtest.Check(t, jobsSpace(), usesJobService(false))
}

// TestJobsWithABug is TestJobs for a service with a bug. TestBugInJobsIsFound runs it.
func TestJobsWithABug(t *testing.T) {
	if os.Getenv("DRIFTLOCK_PLANTED") == "" {
		t.Skip("run by TestBugInJobsIsFound")
	}
	simtest.Check(t, jobsSpace(), usesJobService(true))
}

// TestBugInJobsIsFound: Check finds a job that runs twice, makes the scenario small, and repeats the
// failure from its file.
func TestBugInJobsIsFound(t *testing.T) {
	machines.Exclude(t)
	testkit.Thorough(t)
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(env ...string) string {
		cmd := exec.Command(binary, "-test.run=^TestJobsWithABug$", "-rapid.checks=2000", "-rapid.seed=1")
		cmd.Dir, cmd.Env = dir, append(append(os.Environ(), "DRIFTLOCK_PLANTED=1", testkit.ShrinkTime), env...)
		out, err := cmd.CombinedOutput()
		if err == nil {
			t.Fatalf("not found:\n%s", out)
		}
		return string(out)
	}
	file := filepath.Join("testdata", "driftlock", "TestJobsWithABug.json")
	for _, text := range []string{run(), run("DRIFTLOCK_SCENARIO=" + file)} {
		if !strings.Contains(text, "runs again") || !strings.Contains(text, file) {
			t.Errorf("the output does not say that a job runs again, or names no file:\n%s", text)
		}
		t.Log(text)
	}
	sc, err := sim.Load(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	if len(sc.Faults)+len(sc.Network.Cuts) > 0 {
		t.Errorf("not small: %s", shrink.SizeOf(sc))
	}
}
