package postgres

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"

	"github.com/jackc/pgx/v5"
)

type steps = []string

const (
	holdRow  = "BEGIN; UPDATE t SET n = 1 WHERE id = 1"
	holdLock = "SELECT FROM pg_advisory_lock(1)"
	getLock  = "SELECT 1 FROM pg_advisory_lock(1)"
)

// fault strikes at 2 s, and lasts for 20 s.
func fault(kind, on string) []scenario.Fault {
	return []scenario.Fault{{Kind: kind, On: on, At: clock.Duration(2 * time.Second), For: clock.Duration(20 * time.Second)}}
}

// The clock of db is an hour ahead, and runs 1 % fast. Each case runs twice on one server, so it also shows that nothing is
// left of an earlier run.
func TestBehavesAsInProduction(t *testing.T) {
	db := host(t)
	for _, c := range []struct {
		name, want string // a pattern
		clients    []steps
		faults     []scenario.Fault
	}{
		{"clocks", `c1 10s \[\[(01:00:10.1 ?){7}\]\]`, []steps{{"10s", "INSERT INTO t VALUES (9) RETURNING now()::time, localtime, " +
			"clock_timestamp()::time, statement_timestamp()::time, at::time, stamp()::time, 'now'::time"}}, nil},
		{"time of a transaction", "01:00:00 01:00:10.1", []steps{{"BEGIN", "10s", "SELECT now()::time, clock_timestamp()::time"}}, nil},
		{"time of the migration", "2000-01-01 00:00:00", []steps{{"SELECT at FROM t WHERE id = 1"}}, nil},
		{"pg_sleep", "c1 9.901s", []steps{{"SELECT 1 FROM pg_sleep(10)"}}, nil},
		{"statement_timeout", "c2 2.98s 57014", []steps{{holdRow, "9s"}, {"1s", "SET statement_timeout = '2s'", holdRow}}, nil},
		{"lock_timeout", "c2 2.98s 55P03", []steps{{holdRow, "9s"}, {"1s", "SET lock_timeout = '2s'", holdRow}}, nil},
		{"idle in a transaction", `c2 2.97s \[\[0\]\]`, []steps{
			{"SET idle_in_transaction_session_timeout = '3s'", holdRow, "9s"}, {"1s", "SELECT n FROM t WHERE id = 1 FOR UPDATE"},
		}, nil},
		{"deadlock", "c2 3.99s 40P01 .* on transaction 0;", []steps{
			{holdRow, "1s", "UPDATE t SET n = 1 WHERE id = 2"}, {"BEGIN; UPDATE t SET n = 2 WHERE id = 2", "3s", "UPDATE t SET n = 2 WHERE id = 1"},
		}, nil},
		{"serializable", "c2 2s 40001", []steps{
			{"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM t", "1s", "UPDATE t SET n = 1 WHERE id = 1; COMMIT"},
			{"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM t", "2s", "UPDATE t SET n = 1 WHERE id = 2; COMMIT"},
		}, nil},
		{"notify", "c1 3s {5000003 news hello}", []steps{{"LISTEN news", "hear"}, {"1s", "BEGIN; NOTIFY news, 'hello'", "2s", "COMMIT"}}, nil},
		{"advisory lock", `c2 5s \[\[1`, []steps{{holdLock, "5s"}, {"1s", getLock}}, nil},
		{"client crashes", `c2 22s \[\[1`, []steps{{holdLock, "5s"}, {"1s", getLock}}, fault("crash", "c1")},
		{"server crashes", `c2 30s \[\[1 0\] \[2 5\]\]`, []steps{
			{"UPDATE t SET n = 5 WHERE id = 2", holdRow, "40s"}, {"30s", "dial", "SELECT id, n FROM t WHERE id < 3 ORDER BY id FOR UPDATE"},
		}, fault("crash", "db")},
		{"waiter does not commit in a crash", `c1 30s \[\[0\]\]`, []steps{
			{holdRow, "30s", "check SELECT n FROM t WHERE id = 1"}, {"1s", "UPDATE t SET n = 2 WHERE id = 1"},
		}, fault("crash", "db")},
		{"server pauses", `c1 22s \[\[1`, []steps{{"3s", "SELECT 1"}}, fault("pause", "db")},
		{"cancel", "c2 3s 57014", []steps{{holdRow, "9s"}, {"1s", "cancel in 2s", holdRow}}, nil},
		{"terminate", `c1 1s 57P01.*c2 1s \[\[4`, []steps{{"SELECT FROM pg_sleep(9)"}, {
			"1s", "check SELECT", "SELECT FROM pg_stat_activity WHERE pid > 4999999 AND pid <> pg_backend_pid() AND pg_terminate_backend(pid)",
			"1ns", "check SELECT count(*) FROM t",
		}}, nil},
		{"much data", "50000 <nil>.*50001 rows", []steps{{"copy", "TABLE log"}}, nil},
		{"long request and reply", `\[\[100000\]\].*\[\[(x{1000})+\]\]`, []steps{{
			"SELECT length('" + strings.Repeat("x", 100_000) + "')", "SELECT repeat('x', 100000)",
		}}, nil},
		{"much data behind a lock", "c2 3s 50000 <nil>", []steps{{"BEGIN; LOCK TABLE log IN SHARE MODE", "3s"}, {"1s", "copy"}}, nil},
		{"client is gone in a statement", `c2 22\S*s \[\[1`, []steps{
			{"SET client_connection_check_interval = '500ms'", holdLock, "SELECT pg_sleep(40)"}, {"1s", getLock},
		}, fault("crash", "c1")},
		{"check", `c1 1s \[\[0 01:00:01.01 NULL\]\]`, []steps{{holdRow, "1s", "check SELECT n, localtime, null FROM t WHERE id = 1"}}, nil},
		{"check while down", `c1 3s \[\[4`, []steps{{"3s", "check SELECT count(*) FROM t"}}, fault("crash", "db")},
		{"check after a crash", `c1 3s \[\[4`, []steps{{"BEGIN; LOCK TABLE t", "3s", "check SELECT count(*) FROM t"}}, fault("crash", "db")},
		{"check leaves nothing", `c1 0s \[\[t\]\]`, []steps{{"check SELECT pg_try_advisory_lock(7), random()", "SELECT pg_try_advisory_lock(7)"}}, nil},
		{"schema of a replica", "^$", []steps{{"SET session_replication_role = replica; CREATE TABLE new ()"}}, nil},
		{"randomness", "5000002", []steps{{"SELECT random(), gen_random_uuid(), gen_random_bytes(4), pg_backend_pid()"}}, nil},
		{"sequence", `\[\[2\]\]`, []steps{{"INSERT INTO log DEFAULT VALUES RETURNING id"}}, nil},
		{"custom setting", `\[\[t\]\]`, []steps{{"SELECT current_setting('my.tenant', true) IS NULL", "SET my.tenant = 1"}}, nil},
		{"schema", `^c1 0s \[\[0\]\]$`, []steps{{"CREATE TABLE new (); DROP TABLE log", "SELECT count(*) FROM new"}}, nil},
		{"statistics", `\[\[-1\]\]`, []steps{{"SELECT reltuples FROM pg_class WHERE relname = 't'", "ANALYZE t"}}, nil},
		{"setting of the database", "5MB.*6MB", []steps{{"SHOW work_mem", "ALTER DATABASE app SET work_mem = '6MB'", "dial", "SHOW work_mem"}}, nil},
		{"quoted setting", `^c1 0s \[\[t\]\]$`, []steps{{`SET "my"."tenant" = 1`, "dial", "SELECT current_setting('my.tenant', true) IS NULL"}}, nil},
		{"setting of a check", `\[\[t\]\]`, []steps{{`check SET "my"."tenant" = 1`, "check SELECT current_setting('my.tenant', true) IS NULL"}}, nil},
		{"role", "^$", []steps{{"CREATE ROLE reader; GRANT SELECT ON t TO reader"}}, nil},
		{"database", "^$", []steps{{"CREATE DATABASE other"}}, nil},
		{"rewritten catalogs", `\[\[4\]\]$`, []steps{{"VACUUM FULL pg_class, pg_authid, t", "dial", "SELECT count(*) FROM t"}}, nil},
		{"interrupted index", `^c2 1s \[\[0\]\] . c2 1.99s 55P03$`, []steps{{holdRow, "9s"}, {
			"1s", "SELECT count(*) FROM pg_class WHERE relname = 'i'", "SET lock_timeout = '1s'", "CREATE INDEX CONCURRENTLY i ON t (n)",
		}}, nil},
		{"sample", `\[\[`, []steps{{"INSERT INTO t SELECT generate_series(5, 999)", "SELECT sum(id) FROM t TABLESAMPLE BERNOULLI (10)"}}, nil},
		{"activity", `^c1 1s \[\[1\]\] . c1 1s \[\[t\]\]$`, []steps{{
			"hang up", "1s", "dial", "check SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'",
			"SELECT pid <> 5000002 FROM pg_stat_activity WHERE backend_type = 'client backend'",
		}}, nil},
		{"order of sessions", `\{5000002,5000003,5000004\}`, []steps{{"BEGIN", "2s"}, {"BEGIN", "3s"}, {
			"1s", "SELECT array_agg(pid) FROM pg_locks WHERE locktype = 'virtualxid' AND pid > 4999999",
		}}, nil},
		{"terminate and wait", `c2 1.099s \[\[t f\]\]`, []steps{{"9s"}, {"1s", "SELECT pg_terminate_backend(5000002, 2000), pg_terminate_backend(5000002)"}}, nil},
		{"cancel from before a crash", `c2 32.98s \[\[1`, []steps{{"30s", "cancel in 2s", "9s"}, {"31s", "dial", "SELECT 1 FROM pg_sleep(2)"}}, fault("crash", "db")},
		{"start of the server", `01:00:22.22\]`, []steps{{"30s", "dial", "SELECT pg_postmaster_start_time()::time"}}, fault("crash", "db")},
		{"clock moves", `00:00\] \[01:00:00.000001\]\].*00:00.000002\]\].*00:00.000003\]\].*01:00:01.01\]\]`, []steps{{
			"SELECT clock_timestamp()::time FROM generate_series(1, 2)", "check SELECT FROM t WHERE clock_timestamp() IS NULL",
			"SELECT localtime", "SELECT localtime", "1s", "SELECT localtime",
		}}, nil},
		{"UUIDs with a time", `\[\[20 .*-11d3-`, []steps{{"SELECT count(DISTINCT uuid_generate_v1mc()), uuid_generate_v1() FROM generate_series(1, 20)"}}, nil},
		{"cases and order", `é t {B,a,z,É}`, []steps{{"SELECT lower('É'), 'Ü' ILIKE 'ü', array_agg(s ORDER BY s) FROM unnest('{z,É,a,B}'::text[]) s"}}, nil},
		{"explain analyze", "^$", []steps{{"DO 'BEGIN EXECUTE ''EXPLAIN ANALYZE SELECT 1''; END'"}}, nil},
		{"imitated full disk", "53100", []steps{{"DO 'BEGIN RAISE disk_full; END'"}}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			sc := plain(len(c.clients))
			sc.Clients[len(c.clients)].Clock = scenario.Clock{Rate: clock.Ratio(101, 100), Offset: clock.Duration(time.Hour)}
			sc.Faults = c.faults
			own := func(p *sim.Process) steps { return c.clients[p.Client()[1]-'1'] }
			seen, first := run(t, db, sc, own)
			if !regexp.MustCompile(c.want).MatchString(seen) {
				t.Errorf("got %s, want %s", seen, c.want)
			}
			if again, second := run(t, db, sc, own); first != second {
				t.Errorf("first %s, and then %s", seen, again)
			}
		})
	}
}

// Each case runs twice.
func TestUnusualMigrations(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	for name, c := range map[string]struct {
		migration, want string
		steps           steps
	}{
		"idle sessions": {"ALTER DATABASE app SET idle_session_timeout = '10s'", "c1 13s [[1]] | c1 13s [[2]]",
			steps{"check SELECT", "hang up", "13s", "dial", "SELECT 1", "check SELECT 2"}},
		"unlogged rows": {"ALTER TABLE u SET UNLOGGED; INSERT INTO u VALUES (7)", "c1 0s [[7]]", steps{"DELETE FROM u RETURNING n"}},
		"large object":  {"SELECT lo_from_bytea(4711, 'old')", "c1 0s [[1]]", steps{"SELECT lo_unlink(4711)"}},
		"trigger that always fires": {`CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n + 1; RETURN NEW; END';
			CREATE TRIGGER f BEFORE INSERT ON u FOR EACH ROW EXECUTE FUNCTION f(); ALTER TABLE u ENABLE ALWAYS TRIGGER f;
			INSERT INTO u VALUES (0)`, "c1 0s [[1]]", steps{"TABLE u"}},
		"UUIDs with a time": {`CREATE EXTENSION "uuid-ossp"; INSERT INTO u SELECT count(DISTINCT uuid_generate_v1()) FROM generate_series(1, 20)`,
			"c1 0s [[20]]", steps{"TABLE u"}},
		"serializable checks": {"ALTER DATABASE app SET default_transaction_isolation = serializable", "c1 0s [[read committed]]",
			steps{"check SHOW transaction_isolation"}},
		"invalid rows": {"INSERT INTO u VALUES (0); ALTER TABLE u ADD CHECK (n > 0) NOT VALID", "c1 0s [[2]]",
			steps{"INSERT INTO u VALUES (1)", "SELECT count(*) FROM u"}},
		"statistics": {"INSERT INTO u VALUES (1); CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'ANALYZE u'", "c1 0s [[0]]",
			steps{"SELECT count(*) FROM pg_stats WHERE tablename = 'u'", "SELECT FROM f()"}},
	} {
		t.Run(name, func(t *testing.T) {
			db := simpg.Host(t, "db", simpg.SQL("CREATE TABLE u (n int)", c.migration))
			for range 2 {
				if seen, _ := run(t, db, plain(1), func(*sim.Process) steps { return c.steps }); !strings.HasSuffix(seen, c.want) {
					t.Errorf("got %s, want %s", seen, c.want)
				}
			}
		})
	}
}

func TestMigrationLeavesASessionInATablespace(t *testing.T) {
	needServer(t)
	db := simpg.Host(t, "db", func(dsn string) error {
		err := simpg.SQL("SET allow_in_place_tablespaces = on", "CREATE TABLESPACE s LOCATION ''", "CREATE DATABASE other TABLESPACE s")(dsn)
		if err != nil {
			return err
		}
		conn, err := pgx.Connect(t.Context(), dsn+"&dbname=other")
		if err == nil {
			t.Cleanup(func() { conn.Close(t.Context()) })
		}
		return err
	})
	if seen, _ := run(t, db, plain(1), func(*sim.Process) steps { return steps{"SELECT 1"} }); seen != "c1 0s [[1]]" {
		t.Errorf("got %s", seen)
	}
}

func TestShutdown(t *testing.T) {
	sc := sim.Generate(sim.Service().Calm().Clients(1, 1).Date(time.Date(2030, time.May, 6, 0, 0, 0, 0, time.UTC)).Hosts("db"), 1)
	sc.Clients[0].Start, sc.Faults = 0, fault("shutdown", "db")
	seen, _ := run(t, host(t), sc, func(*sim.Process) steps {
		return steps{holdRow, "SELECT pg_sleep(9)", "21s", "dial", "SELECT n, current_date FROM t WHERE id = 1"}
	})
	if want := regexp.MustCompile(`c1 2.001s 57P01 .* \[\[0 2030-05-06\]\]`); !want.MatchString(seen) {
		t.Errorf("got %s, want %s", seen, want)
	}
}
