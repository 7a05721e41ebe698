package realbugs

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"github.com/acaloiaro/neoq"
	"github.com/acaloiaro/neoq/backends/postgres"
	"github.com/acaloiaro/neoq/handler"
)

// newNeoq also creates the tables.
func newNeoq(ctx context.Context, dsn string) (neoq.Neoq, error) {
	return neoq.New(ctx, neoq.WithBackend(postgres.Backend), postgres.WithConnectionString(dsn))
}

func migrateNeoq(dsn string) error {
	queue, err := newNeoq(context.Background(), dsn)
	if err != nil {
		return err
	}
	queue.Shutdown(context.Background())
	return nil
}

// Start returns, at the latest when its context ends.
func TestNeoqStarts(t *testing.T) {
	onRequest(t)
	// neoq.New hangs too, if a connection goes silent, because its migration ignores the context. That would end the search.
	stuckMigration := simtest.AllowWarnings("stuck-call")
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		ctx := p.Context()
		for ; ctx.Err() == nil; p.Sleep(time.Second) {
			queue, err := newNeoq(ctx, "postgres://app@db:5432/app?sslmode=disable")
			if err != nil {
				continue
			}
			if queue.Start(ctx, handler.New("mail", func(context.Context) error { return nil })) == nil {
				<-ctx.Done()
			}
			queue.Shutdown(ctx)
		}
	}, simpg.Host(t, "db", migrateNeoq), stuckMigration)
}
