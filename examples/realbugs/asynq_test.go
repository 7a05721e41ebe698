package realbugs

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/hibiken/asynq"
)

// A task that was enqueued is run. The recoverer looks for expired leases once a minute, and a retry waits a minute.
func TestAsynqDoesEachTask(t *testing.T) {
	onRequest(t)
	needsJobs(t)
	// asynq waits without a deadline for Redis to confirm its subscription to cancellations. Tasks run all the same.
	stuckSubscriber := simtest.AllowWarnings("stuck-call")
	simtest.Check(t, sim.Service().Durable().Recovery(5*time.Minute), func(p *sim.Process) {
		jobs, redis := bookOf(p), asynq.RedisClientOpt{Addr: "A:6379"}
		server := asynq.NewServer(redis, asynq.Config{Concurrency: 2, LogLevel: asynq.FatalLevel})
		server.Start(asynq.HandlerFunc(func(ctx context.Context, _ *asynq.Task) error {
			time.Sleep(5 * time.Second)
			id, _ := asynq.GetTaskID(ctx)
			jobs.done(id)
			return nil
		}))
		defer server.Shutdown()
		client := asynq.NewClient(redis)
		defer client.Close()
		if task, err := client.Enqueue(asynq.NewTask("mail", nil)); err == nil {
			jobs.accepted(task.ID)
		}
		<-p.Context().Done()
	}, stuckSubscriber)
}
