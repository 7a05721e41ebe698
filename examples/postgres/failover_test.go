package bank

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// locked does some work under a key in a Redis with Sentinel. The work's context ends long before the key does.
func locked(p *sim.Process, work func(context.Context)) {
	client := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "main", SentinelAddrs: []string{"A:26379"}})
	defer client.Close()
	deadline := time.Now().Add(5 * time.Second)
	ctx, cancel := context.WithDeadline(p.Context(), deadline)
	defer cancel()
	if client.SetNX(ctx, "account:1", p.Name(), 10*time.Second).Val() && time.Now().Before(deadline) {
		work(ctx)
	}
}

func TestFailoverGivesTwoHolders(t *testing.T) {
	meantToFail(t)
	simtest.Check(t, sim.Service().With(scenario.Failover), func(p *sim.Process) {
		locked(p, func(ctx context.Context) {
			defer p.Critical("deposit")()
			<-ctx.Done()
		})
	})
}

func checkUnderFailover(t *testing.T, deposit Deposit) {
	needPostgres(t)
	simtest.Check(t, sim.Service().With(scenario.Failover), func(p *sim.Process) {
		p.Cleanup(func() {
			const differ = "SELECT balance, sum(amount) FROM account, ledger GROUP BY 1 HAVING balance <> sum(amount)"
			if rows := simpg.Query(p, "db", differ); len(rows) > 0 {
				p.Fatalf("the balance and the ledger differ: %v", rows[0])
			}
		})
		db, _ := sql.Open("pgx", dsn)
		defer db.Close()
		locked(p, func(ctx context.Context) { deposit(ctx, db, redlock.Token{}) })
	}, simpg.Host(t, "db", simpg.SQL(Schema)))
}

func TestFailoverLosesUpdate(t *testing.T) {
	meantToFail(t)
	checkUnderFailover(t, Plain)
}

func TestVersionWithstandsFailover(t *testing.T) {
	checkUnderFailover(t, Versioned(1))
}
