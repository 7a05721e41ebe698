package postgres

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/sqlnode"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// A retry books twice if the reply to COMMIT is lost. The statements before it outnumber the writes that count on
// other connections.
func TestFaultAtCommit(t *testing.T) {
	testkit.Long(t)
	for _, driver := range []string{"pgx", "postgres"} {
		t.Run(driver, func(t *testing.T) {
			childFails(t, func() {
				simtest.Check(t, sim.Service().Clients(1, 1).Without("restart"), func(p *sim.Process) {
					p.Cleanup(func() {
						if rows := simpg.Query(p, "db", "SELECT FROM log WHERE who = 'c1'"); len(rows) > 1 {
							p.Fatalf("booked twice")
						}
					})
					db, _ := sql.Open(driver, dsn+"?sslmode=disable")
					defer db.Close()
					for i := 0; i < 2 && book(p.Context(), db, p.Name()) != nil; i++ {
					}
				}, host(t), withoutDeadline)
			}, `in aimed run \d+ .* booked twice`, `Cause: the reply to c1's COMMIT at faults_test.go:\d+( from \S+)* got lost db:`,
				`(?i)commit → COMMIT \(not received\)`, `With: client c1; host db \(PostgreSQL 1\d\) Line`)
		})
	}
}

func book(ctx context.Context, db *sql.DB, who string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, column := range []string{"id", "n", "at", "tag"} {
		tx.ExecContext(ctx, "SELECT "+column+" FROM t WHERE id = $1", 1)
	}
	tx.ExecContext(ctx, "INSERT INTO log (who) VALUES ($1)", who)
	return tx.Commit()
}

// The server ends the session while an aimed pause holds up a statement.
func TestSessionEndsInPause(t *testing.T) {
	sc := plain(1)
	sc.Aimed = []scenario.Aimed{{Kind: scenario.PauseBefore, On: "c1", Call: "COMMIT", For: clock.Duration(9 * time.Second)}}
	seen, _ := run(t, host(t), sc, func(*sim.Process) steps {
		return steps{"SET idle_in_transaction_session_timeout = '5s'", "BEGIN", "COMMIT"}
	})
	if seen != "c1 9s 25P03" {
		t.Error(seen)
	}
}

func lockHost(t *testing.T) sim.Option {
	needServer(t)
	return simpg.Host(t, "db", func(dsn string) error {
		db, _ := sql.Open("pgx", dsn)
		defer db.Close()
		node, _ := sqlnode.New("db", db, dialect.PostgreSQL)
		return node.Create(context.Background())
	})
}

// holdToTheEnd works for as long as a lock in the database is valid.
func holdToTheEnd(p *sim.Process) {
	db, _ := sql.Open("pgx", dsn)
	defer db.Close()
	node, _ := sqlnode.New("db", db, dialect.PostgreSQL)
	lock, _ := redlock.New([]redlock.Node{node}, redlock.WithRetry(redlock.Between(time.Second, 2*time.Second).Times(15)))
	defer lock.Close()
	if token, err := lock.Acquire(p.Context(), "k", 10*time.Second); err == nil && token.Remaining() > 0 {
		defer p.Critical("work")()
		p.Sleep(token.Remaining())
	}
}

// withoutControl lets a test that expects this warning pass.
var withoutControl = simtest.AllowWarnings("no-control")

func TestSQLNodeWithinItsFactor(t *testing.T) {
	testkit.Long(t)
	childPrints(t, func() { simtest.Check(t, sim.Service(), holdToTheEnd, lockHost(t), withoutControl) },
		"--- PASS", `Margin: \d`, "!could not take the lock away", "!without its lock")
}

func TestSQLNodeBeyondItsFactor(t *testing.T) {
	testkit.Long(t)
	childFails(t, func() { simtest.Check(t, sim.Service().Drift(20_000*clock.PPM), holdToTheEnd, lockHost(t)) },
		"two-holders", `Cause: the clock of (db runs \S+ % fast|c1 runs \S+ % slow)`, "!the lock has a bug")
}

// The clients use Redis, but what keeps them apart is in the database.
func TestControlClaimsOnlyRedis(t *testing.T) {
	testkit.Long(t)
	childPrints(t, func() {
		simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
			simredis.Client(p, "A").Incr(p.Context(), "starts")
			db, _ := sql.Open("pgx", dsn)
			defer db.Close()
			ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
			defer cancel()
			if db.QueryRowContext(ctx, "INSERT INTO t VALUES (9) RETURNING id").Scan(new(int)) == nil {
				defer p.Critical("once")()
				p.Sleep(time.Second)
			}
		}, host(t), withoutControl)
	}, "--- PASS", "What db does to keep them apart was not taken away", "could not take the lock away, if that is in db")
}

// A database is no excuse for a test that could not see its lock in Redis fail.
func TestControlFailsBlindTest(t *testing.T) {
	testkit.Long(t)
	childFails(t, func() {
		simtest.Check(t, sim.Service().Calm(), func(p *sim.Process) {
			execute("pgx", dsn, "SELECT 1")(p)
			if simredis.Client(p, "A").SetNX(p.Context(), "lock", 1, 10*time.Second).Val() {
				defer p.Critical(p.Name())()
				p.Sleep(time.Second)
			}
		}, host(t))
	}, "nothing could have noticed a broken lock")
}

func TestClockIsFastAsOftenAsSlow(t *testing.T) {
	testkit.Long(t)
	sides := map[int]int{}
	db := host(t)
	simtest.Check(t, sim.Service().Without("silence"), func(p *sim.Process) {
		if sc := p.Scenario(); p.Name() == "c1" && sc.Seed > 2 { // those are the seeds of aimed runs
			p.Cleanup(func() { sides[sc.Clients[len(sc.Clients)-1].Clock.Rate.Cmp(clock.Rate{})]++ })
		}
		execute("pgx", dsn, "SELECT 1")(p)
	}, db, simtest.OwnVariables())
	if fast, slow := sides[1], sides[-1]; 3*fast < slow || 3*slow < fast || fast == 0 {
		t.Errorf("fast in %d runs, and slow in %d", fast, slow)
	}
}
