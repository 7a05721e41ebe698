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

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/redis/go-redis/v9"
)

const dsn = "postgres://bank:secret@db:5432/bank"

// replica makes a deposit. Without a deadline, a silent connection to the database would keep it in the lock.
func replica(p *sim.Process, db *sql.DB, deposit Deposit) {
	ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
	defer cancel()
	client := redis.NewClient(&redis.Options{Addr: "A:6379"})
	lock := redlock.NewDistributedLock([]*redlock.Lock{redlock.NewLock(client)}, redlock.WithFencing())
	defer lock.Close()
	redlock.Do(ctx, lock, "account:1", 10*time.Second, func(ctx context.Context, token redlock.Token) error {
		return deposit(ctx, db, token)
	})
}

func checkDeposits(t *testing.T, space sim.Space, deposit Deposit) {
	needPostgres(t)
	simtest.Check(t, space, func(p *sim.Process) {
		p.Cleanup(func() {
			const differ = "SELECT balance, sum(amount) FROM account, ledger GROUP BY 1 HAVING balance <> sum(amount)"
			if rows := simpg.Query(p, "db", differ); len(rows) > 0 {
				p.Fatalf("the balance and the ledger differ: %v", rows[0])
			}
		})
		db, _ := sql.Open("pgx", dsn)
		defer db.Close()
		replica(p, db, deposit)
	}, simpg.Host(t, "db", simpg.SQL(Schema)))
}

// To see the report: FAIL=1 go test -run 'TestLostUpdate$' -rapid.seed=1 -rapid.nofailfile
func TestLostUpdate(t *testing.T) {
	meantToFail(t)
	space := sim.Service().Durable().Without(scenario.Partition) // a partition finds the bug too, but the manual shows the late UPDATE
	checkDeposits(t, space, Plain)
}

func TestVersion(t *testing.T) {
	checkDeposits(t, sim.Service().Durable(), Versioned(1))
}

func TestVersionNeverChanges(t *testing.T) {
	meantToFail(t)
	checkDeposits(t, sim.Service().Durable(), Versioned(0))
}

func TestFenced(t *testing.T) {
	checkDeposits(t, sim.Service().Durable(), Fenced(true))
}

func TestFencedWithoutClaim(t *testing.T) {
	meantToFail(t)
	checkDeposits(t, sim.Service().Durable(), Fenced(false))
}
