package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
)

const (
	hold  = "BEGIN; UPDATE t SET n = 1 WHERE id = 1"
	write = "UPDATE t SET n = n + 1 WHERE id = 1"
	read  = "SELECT n FROM t WHERE id = 1"

	// killOther begins a statement that kills the session which has the lock "me".
	killOther = "SET @kill = CONCAT('KILL %s ', IS_USED_LOCK('me')); PREPARE s FROM @kill; EXECUTE s"
	nameMe    = "DO GET_LOCK('me', 0)"
)

// fastClock puts the clock of db an hour ahead, and makes it run 1 % fast.
func fastClock(sc *sim.Scenario) {
	sc.Clients[len(sc.Clients)-1].Clock = scenario.Clock{Rate: clock.Ratio(101, 100), Offset: clock.Duration(time.Hour)}
}

func TestTime(t *testing.T) {
	db := host(t)
	cases := []behaviour{
		{"clocks", `(2000-01-01 01:00:10.100000 ){3}946688410`, []steps{{"10s", "SELECT NOW(6), SYSDATE(6), UTC_TIMESTAMP(6), UNIX_TIMESTAMP()"}}, nil},
		{"default", `2000-01-01 00:00:00.*01:00:10.1`, []steps{{"10s", "INSERT INTO t (id) VALUES (9)", "SELECT at FROM t WHERE id IN (9, ?) ORDER BY id"}}, nil},
		{"same instant", `\[\[1\]\]`, []steps{{"UPDATE t SET at = NOW(6) WHERE id = 1", "UPDATE t SET at = NOW(6) WHERE id = 1", "SELECT ROW_COUNT()"}}, nil},
		{"named zones", `02:00:00 2030-07-01 02:00:00 2030-01-01 05:45:00.*1999-12-31 20:00:00`, []steps{{
			"SELECT CONVERT_TZ(NOW(), 'UTC', 'Europe/Berlin'), CONVERT_TZ('2030-07-01', 'UTC', 'Europe/Berlin'), CONVERT_TZ('2030-01-01', 'UTC', 'Asia/Kathmandu')",
			"SET time_zone = 'America/New_York'", "SELECT NOW()"}}, nil},
		{"sleep", `c1 9.901s`, []steps{{"SELECT SLEEP(10)"}}, nil},
		{"row timeout", `c2 (50.5|51.4)\d*s E1205`, []steps{{hold, "60s"}, {"1s", hold}}, nil},
		{"own row timeout", `c2 (2.9|3.9)\d*s E1205`, []steps{{hold, "9s"}, {"1s", "SET innodb_lock_wait_timeout = 2", hold}}, nil},
		{"no row timeout", `c2 9s \[\[0`, []steps{{hold, "9s"}, {"1s", "SET innodb_lock_wait_timeout = 1073741824", read + " FOR UPDATE"}}, nil},
		{"GET_LOCK timeout", `c2 3.97s \[\[0`, []steps{{nameMe, "9s"}, {"1s", "SELECT GET_LOCK('me', 2 + ?)"}}, nil},
		{"wait_timeout", `c2 4.95s \[\[1.*c1 9s (failed|E4031)`, []steps{{"SET wait_timeout = 5", nameMe, "9s", "SELECT 1"}, {"1s", "SELECT GET_LOCK('me', 60)"}}, nil},
		{"metadata lock", `c2 3.97s E1205`, []steps{{hold, "9s"}, {"1s", "SET lock_wait_timeout = 3", "ALTER TABLE t ADD x INT"}}, nil},
		{"check", `\[\[0 2000-01-01 01:00:01.01`, []steps{{hold, "1s", "check SELECT n, NOW(6) FROM t WHERE id = 1"}}, nil},
	}
	if isOracle(t, db) {
		cases = append(cases, behaviour{"max_execution_time", `c2 2.98s E3024 . c2 2.98s \[\[0\]\] . c2 3.97s \[\[1\]\]$`, []steps{
			{hold, "9s"}, {"1s", "SET max_execution_time = 2000", read + " FOR UPDATE", read, "SELECT /*+ MAX_EXECUTION_TIME(1000) */ SLEEP(5)"}}, nil})
	}
	behaves(t, db, fastClock, cases)
}

func TestLocksAndFaults(t *testing.T) {
	behaves(t, host(t), fastClock, []behaviour{
		{"row wait", `c2 5s \[\[0`, []steps{{hold, "5s"}, {"1s", "SELECT n FROM t WHERE id = ? FOR UPDATE"}}, nil},
		{"nowait", `c2 1s E(1205|3572).*\[\[2\]\]`, []steps{{hold, "9s"},
			{"1s", read + " FOR UPDATE NOWAIT", "SELECT id FROM t FORCE INDEX (PRIMARY) ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"}}, nil},
		{"deadlock", `3s E1213`, []steps{{hold, "1s", "UPDATE t SET n = 1 WHERE id = 2"}, {"BEGIN; UPDATE t SET n = 2 WHERE id = 2", "3s", write}}, nil},
		{"gap deadlock", `E1213`, []steps{
			{"BEGIN", "SELECT n FROM t WHERE id = 7 FOR UPDATE", "1s", "INSERT INTO t (id) VALUES (7)"},
			{"BEGIN", "SELECT n FROM t WHERE id = 8 FOR UPDATE", "2s", "INSERT INTO t (id) VALUES (8)"}}, nil},
		{"table lock", `c2 5s \[\[0`, []steps{{"LOCK TABLES t WRITE", "5s"}, {"1s", read}}, nil},
		{"GET_LOCK freed", `c2 5s \[\[1`, []steps{{nameMe, "5s"}, {"1s", "SELECT GET_LOCK('me', -1 + 61)"}}, nil},
		{"client crashes", `c2 22s \[\[1`, []steps{{nameMe, "5s"}, {"1s", "SELECT GET_LOCK('me', 60)"}}, fault("crash", "c1")},
		{"server crashes", `c2 30s \[\[1 0\] \[2 5\]\]`, []steps{{"UPDATE t SET n = 5 WHERE id = 2", hold, "40s"},
			{"30s", "dial", "SELECT id, n FROM t WHERE id < 3 ORDER BY id FOR UPDATE"}}, fault("crash", "db")},
		{"waiter in a crash", `c1 10s \[\[0\]\]`, []steps{{hold, "10s", "check " + read}, {"1s", write}}, fault("crash", "db")},
		{"server pauses", `c1 22s \[\[1`, []steps{{"3s", "SELECT 1"}}, fault("pause", "db")},
		{"abandoned statement commits", `c2 2s failed.*c1 6s \[\[1`, []steps{{hold, "5s", "ROLLBACK", "1s", "check " + read}, {"1s", "hurried " + write}}, nil},
		{"kill query", `c2 3s E1317`, []steps{{hold, "3s", fmt.Sprintf(killOther, "QUERY")}, {nameMe, "1s", hold}}, nil},
		{"kill idle", `c1 2s \[\[1\]\] . c2 3s failed`, []steps{{"1s", fmt.Sprintf(killOther, ""), "1s", "SELECT IS_FREE_LOCK('me')"}, {nameMe, "3s", "SELECT 1"}}, nil},
		{"kill waiting", `c2 3s (failed|E1927)`, []steps{{hold, "3s", fmt.Sprintf(killOther, ""), "1s"}, {nameMe, "1s", hold}}, nil},
	})
}

func TestShutdown(t *testing.T) {
	inService := func(sc *sim.Scenario) {
		faults, clients := sc.Faults, len(sc.Clients)-1
		*sc = sim.Generate(sim.Service().Calm().Clients(clients, clients).Hosts("db"), 1)
		sc.Faults = faults
		for i := range sc.Clients {
			sc.Clients[i].Start = 0
		}
	}
	behaves(t, host(t), inService, []behaviour{
		{"waiter", `c2 2\S* failed . c1 \S+ \[\[0\]\]`, []steps{{hold, "10s", "check " + read}, {"1s", write}}, fault("shutdown", "db")},
		{"globals", `\[\[50\]\]`, []steps{
			{"SET GLOBAL innodb_lock_wait_timeout = 7", "30s", "dial", "SELECT @@innodb_lock_wait_timeout"}}, fault("shutdown", "db")},
	})
}

func TestValues(t *testing.T) {
	behaves(t, host(t), func(*sim.Scenario) {}, []behaviour{
		{"randomness", `5000002 \S{8}-\S{4}-1\S{3}-\S{4}-\S{12} 0\]`, []steps{
			{"SELECT RAND(), HEX(RANDOM_BYTES(4)), UUID_SHORT(), CONNECTION_ID(), UUID(), UUID() = UUID()"}}, nil},
		{"auto increment", `\[\[1\]\]`, []steps{{"INSERT INTO log () VALUES ()", "SELECT LAST_INSERT_ID()"}}, nil},
		{"several frames", `\[\[17000000\]\].*xxx.*\[\[7\]\]`, []steps{
			{"SELECT LENGTH('" + strings.Repeat("x", 17_000_000) + "')", "SELECT REPEAT('x', 17000000)", "SELECT 7"}}, nil},
		{"long data", `\[\[31457280 7\]\]`, []steps{{"long SELECT LENGTH(?), ?"}}, nil},
		{"local file", `\[\[300\]\]`, []steps{{"LOAD DATA LOCAL INFILE 'Reader::lines' INTO TABLE log (who)", "SELECT COUNT(*) FROM log"}}, nil},
	})
}

// The first statement of c1 that commits writes does so 5 s late.
func TestLateCommit(t *testing.T) {
	late := func(sc *sim.Scenario) {
		sc.Aimed = []scenario.Aimed{{Kind: "late-commit", On: "c1", For: clock.Duration(5 * time.Second)}}
	}
	behaves(t, host(t), late, []behaviour{
		{"only once, and not a read", `^c1 0s \[\[0\]\] . c1 5s \[\[2 1\]\]$`, []steps{{read, write, write, "SELECT n, @@autocommit FROM t WHERE id = ?"}}, nil},
		{"unseen and locked", `^c2 1s \[\[0\]\] . c2 5s \[\[2\]\]`, []steps{{write}, {"1s", read, write, read}}, nil},
		{"explicit", `^c1 0s \[\[1\]\] . c1 6s \[\[1\]\]$`, []steps{{"BEGIN", write, read, "1s", "COMMIT", read}}, nil},
		{"not idle", `^c1 5s \[\[1\]\]$`, []steps{{"SET wait_timeout = 2", "BEGIN", write, "COMMIT", read}}, nil},
		{"row count", `^c1 5s \[\[3 1\]\]$`, []steps{{"INSERT INTO log (who) VALUES (?), (?), (?)", "SELECT ROW_COUNT(), LAST_INSERT_ID()"}}, nil},
		{"error", `E1062 . c1 5s \[\[1\]\]$`, []steps{{"INSERT INTO t (id) VALUES (1)", "SELECT @@autocommit"}}, nil},
		{"client gives up", `c1 1s failed . c2 3s \[\[0\]\] . c2 6s \[\[1\]\]`, []steps{{"hurried " + write}, {"3s", read, "3s", read}}, nil},
		{"server crashes", `c2 30s \[\[0\]\]`, []steps{{write}, {"30s", "dial", read}}, fault("crash", "db")},
		{"server pauses", `^c1 22s \[\[1\]\]$`, []steps{{write, read}}, fault("pause", "db")},
	})
}

// Each statement is a call, the first of a connection too.
func TestCalls(t *testing.T) {
	_, h := play(t, host(t), plain(1), func(*sim.Process) steps {
		return steps{"SELECT GET_LOCK('a', ?)", "BEGIN", "UPDATE `t` SET n = 0 # why", "INSERT INTO log (who) SELECT n FROM t", "COMMIT",
			"SELECT id, DATE(at) FROM t WHERE id = ?", "SELECT ? FROM u"}
	})
	var got []string
	for _, c := range h.Calls {
		if c.Text != "" && !strings.Contains(c.Text, "max_allowed_packet") {
			got = append(got, fmt.Sprintf("%s → %.30s, %v>%v %t", c.Text, c.Reply, c.Access.Reads, c.Access.Writes, c.Access.TakesSessionLock))
		}
	}
	want := []string{
		"SELECT GET_LOCK('a', ?) with (1) → 1 row (1), >(locks) true",
		"BEGIN → done, > false",
		"UPDATE `t` SET n = 0 → 0 changed, t>t false",
		"INSERT INTO log (who) SELECT n FROM t → 4 changed, t>log false",
		"COMMIT → done, >log t false",
		"SELECT id, DATE(at) FROM t WHERE id = ? with (1) → 1 row (1, 2000-01-01 00:00:00), t> false",
		"SELECT ? FROM u → ERROR 1146: Table 'app.u' does, > false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
