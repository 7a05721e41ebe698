package realbugs

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/gocraft/work"
)

// A job that was enqueued is run. The reaper looks for the jobs of dead workers about every ten minutes.
func TestWorkDoesEachJob(t *testing.T) {
	onRequest(t)
	needsJobs(t)
	simtest.Check(t, sim.Service().Durable().Recovery(12*time.Minute), enqueueAndWork)
}

// The lost fetch ends the search above. Without faults of the network, it shows whether the reaper is fixed.
func TestWorkSurvivesCrashes(t *testing.T) {
	onRequest(t)
	needsJobs(t)
	simtest.Check(t, sim.Service().Calm().With(scenario.Death, scenario.Restart).Recovery(12*time.Minute), enqueueAndWork)
}

func enqueueAndWork(p *sim.Process) {
	jobs, pool := bookOf(p), connect()
	defer pool.Close()
	workers := work.NewWorkerPool(struct{}{}, 1, "shop", pool)
	workers.Job("mail", func(j *work.Job) error {
		time.Sleep(5 * time.Second)
		jobs.done(j.ID)
		return nil
	})
	workers.Start()
	defer workers.Stop()
	if job, err := work.NewEnqueuer("shop", pool).Enqueue("mail", nil); err == nil {
		jobs.accepted(job.ID)
	}
	<-p.Context().Done()
}

// Stop returns when the jobs in progress are done, however many are waiting.
func TestWorkStops(t *testing.T) {
	onRequest(t)
	simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
		pool := connect()
		defer pool.Close()
		workers := work.NewWorkerPool(struct{}{}, 1, "shop", pool)
		workers.Job("mail", func(*work.Job) error { time.Sleep(2 * time.Second); return nil })
		workers.Start()
		defer workers.Stop()
		for queue := work.NewEnqueuer("shop", pool); p.Sleep(time.Second) == nil; {
			queue.Enqueue("mail", nil)
		}
	})
}
