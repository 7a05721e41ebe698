package postgres

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"github.com/jackc/pgx/v5/pgconn"
	"pgregory.net/rapid"
)

// This file compares the simulated host with a plain server.

const comparedSchema = `
CREATE EXTENSION citext; CREATE EXTENSION "uuid-ossp";
CREATE TYPE state AS ENUM ('new');
CREATE TABLE item (id int PRIMARY KEY, n int, s state); INSERT INTO item VALUES (1, 0, 'new'), (2, 0, 'new');
CREATE UNLOGGED TABLE leader (id serial); INSERT INTO leader DEFAULT VALUES;
CREATE TABLE owner (pid int UNIQUE);
CREATE TABLE event (at timestamptz PRIMARY KEY);
CREATE TABLE job (id int, priority int, pad text); CREATE INDEX ON job (priority);
INSERT INTO job SELECT n, 1000 - n, repeat('x', 100) FROM generate_series(1, 1000) n; ANALYZE job;
CREATE FUNCTION pick(least_priority int) RETURNS int LANGUAGE plpgsql AS
	'BEGIN RETURN (SELECT id FROM job WHERE priority >= least_priority LIMIT 1); END';
SELECT lo_from_bytea(4711, 'old')`

// These end a session, or all of them.
const (
	hangUp   = "hang up"
	crash    = "crash"
	shutdown = "shutdown"
)

// A topic is some statements that change a kind of state, and one that shows it.
type topic struct {
	changes []string
	shows   string
}

var topics = []topic{
	{[]string{"BEGIN", "COMMIT", "ROLLBACK", "UPDATE item SET n = n + 1 WHERE id = 1", "DELETE FROM item WHERE id = 2"}, "TABLE item"},
	{[]string{"TRUNCATE item", "DROP TABLE item", "VACUUM FULL item", "INSERT INTO item SELECT generate_series(3, 900)"},
		"SELECT count(*) FROM item"},
	{[]string{"ALTER TABLE item ALTER s TYPE text", "DROP TYPE state", "ALTER TYPE state ADD VALUE 'old'"}, "SELECT enum_range(NULL::state)"},
	{[]string{"BEGIN; UPDATE item SET n = 9", "CREATE INDEX CONCURRENTLY i ON item (n)", "ANALYZE item"},
		"SELECT count(*), (SELECT count(*) FROM pg_stats WHERE tablename = 'item') FROM pg_indexes WHERE tablename = 'item'"},
	{[]string{"INSERT INTO leader DEFAULT VALUES", crash, shutdown}, "TABLE leader"},
	{[]string{"SELECT lo_unlink(4711)", "SELECT lo_put(4711, 0, 'new')"}, "SELECT lo_get(4711)"},
	{[]string{"CREATE ROLE reader", "SET ROLE reader", "ALTER ROLE reader SUPERUSER"},
		"SELECT rolsuper, current_user = rolname FROM pg_roles WHERE rolname = 'reader'"},
	{[]string{`SET "my"."tenant" = 1`, "SET work_mem = '7MB'", "ALTER DATABASE app SET work_mem = '6MB'", "DISCARD ALL"},
		"SELECT current_setting('my.tenant', true) IS NULL, current_setting('work_mem')"},
	{[]string{"CREATE TEMP TABLE mine ()", "PREPARE p AS SELECT", "LISTEN news", "SELECT pg_try_advisory_lock(1)"},
		`SELECT to_regclass('mine'), pg_my_temp_schema() = 0, (SELECT count(*) FROM pg_prepared_statements),
			array(SELECT pg_listening_channels()), (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory')`},
	{[]string{"SELECT pick(990), pick(990)"}, "SELECT pick(990)"},
	{[]string{"INSERT INTO owner VALUES (pg_backend_pid())"}, `SELECT count(*), count(*) FILTER (WHERE pid IN (SELECT pid FROM pg_stat_activity)),
		(SELECT count(*) FROM pg_stat_activity WHERE datname = 'app') FROM owner`},
	{[]string{"INSERT INTO event VALUES (clock_timestamp()); INSERT INTO event VALUES (clock_timestamp())",
		"SELECT count(DISTINCT uuid_generate_v1mc()) FROM generate_series(1, 20)"},
		"SELECT count(*), bool_and(at < clock_timestamp()), pg_postmaster_start_time() < now() FROM event"},
	{[]string{"SELECT 'É'::citext = 'é', upper('привет')"}, "SELECT s FROM unnest('{z,É,a,B}'::text[]) s ORDER BY s"},
}

// A move is a statement of a session, or one of the words above.
type move struct {
	Session int
	Does    string
}

// drawMoves keeps to a few topics, so that their statements meet.
func drawMoves(t *rapid.T) []move {
	some := []string{hangUp, hangUp}
	var last []move
	for _, topic := range rapid.SliceOfN(rapid.SampledFrom(rapid.Permutation(topics).Draw(t, "order")), 4, 4).Draw(t, "topics") {
		some = append(append(some, topic.changes...), topic.shows)
		last = append(last, move{0, topic.shows})
	}
	one := rapid.Custom(func(t *rapid.T) move {
		return move{rapid.IntRange(0, 2).Draw(t, "session"), rapid.SampledFrom(some).Draw(t, "does")}
	})
	moves := rapid.SliceOfN(one, 20, 40).Draw(t, "moves")
	return slices.Concat(moves, []move{{0, rapid.SampledFrom([]string{hangUp, crash, shutdown}).Draw(t, "end")}}, last)
}

// A stage is a server on which moves are played.
type stage struct {
	dsn     string
	before  func(move int)
	restart func(how string)
	settle  func(pid uint32) // returns when that session has ended
}

// play returns the answer to each statement. One that would wait for another session fails.
func (s stage) play(moves []move) (answers []string) {
	ctx := context.Background()
	var sessions [3]*pgconn.PgConn
	end := func(n int) {
		if c := sessions[n]; c != nil {
			c.Close(ctx)
			s.settle(c.PID())
			sessions[n] = nil
		}
	}
	endAll := func() {
		for n := range sessions {
			end(n)
		}
	}
	defer endAll()
	for i, m := range moves {
		s.before(i)
		var err error
		switch {
		case m.Does == hangUp:
			end(m.Session)
			continue
		case m.Does == crash || m.Does == shutdown:
			s.restart(m.Does)
			endAll()
			continue
		case sessions[m.Session] == nil:
			if sessions[m.Session], err = pgconn.Connect(ctx, s.dsn+"?sslmode=disable&lock_timeout=50"); err != nil {
				return append(answers, err.Error())
			}
		}
		answers = append(answers, fmt.Sprint(m, " → ", answer(sessions[m.Session], m.Does)))
	}
	return answers
}

func answer(c *pgconn.PgConn, sql string) string {
	results, err := c.Exec(context.Background(), sql).ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refusal.Code
	} else if err != nil {
		return err.Error()
	}
	last := results[len(results)-1]
	return fmt.Sprintf("%s %.200s", last.CommandTag, fmt.Sprintf("%s", last.Rows))
}

// onPlainServer plays the moves in a new database.
func onPlainServer(t *rapid.T, server *testservers.Server, moves []move) []string {
	execute := func(database string, statements ...string) {
		c, err := pgconn.Connect(context.Background(), "postgres://driftlock@"+server.Addr+"/"+database+"?sslmode=disable")
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(context.Background())
		for _, sql := range statements {
			if err := c.Exec(context.Background(), sql).Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	settle := func(condition string) {
		execute("postgres", `DO $$ BEGIN WHILE EXISTS (SELECT FROM pg_stat_activity WHERE `+condition+`) LOOP
			PERFORM pg_sleep(0.001), pg_stat_clear_snapshot(); END LOOP; END $$`)
	}
	execute("postgres", "DROP DATABASE IF EXISTS app (FORCE)", "DROP ROLE IF EXISTS reader",
		"CREATE DATABASE app TEMPLATE template0 LC_CTYPE 'C.UTF-8' STRATEGY file_copy")
	execute("app", comparedSchema)
	settle("datname = 'app'")
	return stage{
		dsn:    "postgres://driftlock@" + server.Addr + "/app",
		before: func(int) {},
		settle: func(pid uint32) { settle(fmt.Sprint("datname = 'app' AND pid = ", pid)) },
		restart: func(how string) {
			if how == crash {
				server.Kill()
			} else {
				server.ShutDown()
			}
			if err := server.Run(); err != nil {
				t.Fatal(err)
			}
		},
	}.play(moves)
}

// inSimulation plays a move every few seconds.
func inSimulation(t *testing.T, db sim.Option, moves []move) (answers []string, err error) {
	const each = 2 * time.Second
	sc := sim.Generate(sim.Service().Calm().Clients(1, 1).Hosts("db"), 1)
	sc.Clients[0].Start = 0
	for i, m := range moves {
		if m.Does == crash || m.Does == shutdown {
			at := time.Duration(i+1)*each + each/8
			sc.Faults = append(sc.Faults, scenario.Fault{Kind: m.Does, On: "db", At: clock.Duration(at), For: clock.Duration(each / 4)})
		}
	}
	_, err = sim.Run(sc, simtest.InBubble(t), db, sim.Do(func(p *sim.Process) {
		answers = stage{
			dsn:     dsn,
			before:  func(i int) { time.Sleep(time.Duration(i+1)*each - p.TrueTime()) },
			restart: func(string) { time.Sleep(each / 2) },
			settle:  func(uint32) { time.Sleep(each / 16) },
		}.play(moves)
	}))
	return answers, err
}

// All sequences run on one simulated host, so each also shows that nothing is left of those before it.
func TestSameAsPlainServer(t *testing.T) {
	needServer(t)
	server := testservers.New(t, testservers.Postgres, "-c", "autovacuum=off")
	db := simpg.Host(t, "db", simpg.SQL(comparedSchema))
	if checks := flag.Lookup("rapid.checks"); !testkit.IsLong() && checks.Value.String() == checks.DefValue {
		checks.Value.Set("15")
		defer checks.Value.Set(checks.DefValue)
	}
	rapid.Check(t, func(rt *rapid.T) {
		moves := drawMoves(rt)
		want := onPlainServer(rt, server, moves)
		got, err := inSimulation(t, db, moves)
		if err != nil || len(got) != len(want) {
			rt.Fatalf("%d answers, and %d from a plain server: %v\n%q", len(got), len(want), err, got)
		}
		for i := range want {
			if got[i] != want[i] {
				rt.Fatalf("got %s\nwant %s\nafter %q", got[i], want[i], want[:i])
			}
		}
	})
}
