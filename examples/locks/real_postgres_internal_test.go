package locks

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"

	"cirello.io/pglock"
)

// The first heartbeat begins right after the grant, so work of some short length ends during it.
func TestPglockLeavesItsRowOnRealPostgres(t *testing.T) {
	testkit.Long(t)
	dsn := "postgres://driftlock@" + testservers.New(t, testservers.Postgres).Addr + "/postgres?sslmode=disable"
	must(t, createLockTable(dsn))
	db, _ := sql.Open("postgres", dsn)
	defer db.Close()
	client, err := pglock.New(db)
	must(t, err)
	for call := range 1000 {
		must(t, client.Do(t.Context(), "job", func(context.Context, *pglock.Lock) error {
			time.Sleep(time.Duration(call) * 10 * time.Microsecond)
			return nil
		}))
		var rows int
		must(t, db.QueryRow("SELECT count(*) FROM locks").Scan(&rows))
		if rows > 0 {
			t.Logf("call %d of Do has left its row", call+1)
			return
		}
	}
	t.Error("each call of Do has released its lock")
}
