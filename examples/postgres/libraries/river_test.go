package libraries

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

type mail struct{}

func (mail) Kind() string { return "mail" }

func migrateRiver(dsn string) error {
	pool, err := pgxpool.New(context.Background(), dsn)
	if err != nil {
		return err
	}
	defer pool.Close()
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	_, err = migrator.Migrate(context.Background(), rivermigrate.DirectionUp, nil)
	return err
}

// worker inserts a job, and works on those of all replicas. It sets worked if any job was completed in its run.
func worker(p *sim.Process, worked *bool) {
	p.Cleanup(func() {
		*worked = len(simpg.Query(p, "db", "SELECT FROM river_job WHERE state = 'completed'")) > 0
	})
	p.Eventually("each job is done", func() error {
		if rows := simpg.Query(p, "db", "SELECT id, state FROM river_job WHERE state <> 'completed'"); len(rows) > 0 {
			return fmt.Errorf("left: %v", rows)
		}
		return nil
	})
	ctx := p.Context()
	pool, _ := pgxpool.New(ctx, dsn)
	defer pool.Close()
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, _ *river.Job[mail]) error {
		return clock.Sleep(ctx, p.Clock(), 5*time.Second)
	}))
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 2}}, Workers: workers, FetchPollInterval: 10 * time.Second,
		JobTimeout: 10 * time.Second, RescueStuckJobsAfter: 20 * time.Second, Logger: slog.New(simtest.LogHandler(p, nil)),
	})
	if err != nil {
		p.Fatalf("%v", err)
		return
	}
	for client.Start(ctx) != nil {
		if p.Sleep(time.Second) != nil {
			return
		}
	}
	client.Insert(ctx, mail{}, nil)
	<-client.Stopped()
}

func riverSpace() sim.Space {
	return sim.Service().Nodes(0, 0).With(scenario.Restart).Skew(time.Second).Recovery(3*time.Minute).
		Latency(time.Millisecond, 5*time.Millisecond)
}

// River gives some statements no deadline, such as the ping of Start. On a connection that goes silent, they wait for good.
func TestRiverDoesEachJob(t *testing.T) {
	needPostgres(t)
	work := func(p *sim.Process) { worker(p, new(bool)) }
	db := simpg.Host(t, "db", migrateRiver)
	simtest.Check(t, riverSpace(), work, db, simtest.AllowWarnings("stuck-call", "fails-in-silence"))
}
