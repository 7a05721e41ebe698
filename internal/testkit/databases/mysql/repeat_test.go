package mysql

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
)

// hard are steps that wait, time out, deadlock, and lock gaps and deleted rows.
var hard = steps{
	"BEGIN", "BEGIN", "BEGIN", "COMMIT", "COMMIT", "ROLLBACK", "300ms", "2s", "dial",
	"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
	"UPDATE t SET n = n + 1, at = NOW(6) WHERE id = 1 + FLOOR(RAND() * 2)",
	"UPDATE t SET n = n + ? WHERE id = 3", "UPDATE t SET n = n * 2 WHERE id = 4", "hurried UPDATE t SET n = 9 WHERE id = 3",
	"INSERT INTO log (who) SELECT CONCAT(RAND(), at, UUID()) FROM t", "INSERT INTO log (who) SELECT n FROM t WHERE id = 3",
	"DELETE FROM log ORDER BY id LIMIT 2", "SELECT id, who FROM log LIMIT 2 FOR UPDATE SKIP LOCKED",
	"INSERT INTO t (id, n) VALUES (5, 0) ON DUPLICATE KEY UPDATE n = n + 1", "INSERT INTO t (id, n) VALUES (6, ?)", "DELETE FROM t WHERE id >= 5",
	"SELECT * FROM t WHERE n > ? LOCK IN SHARE MODE", "SET innodb_lock_wait_timeout = 2", "SET wait_timeout = 4",
	"SELECT GET_LOCK('a', 3), SLEEP(RAND())", "SELECT RELEASE_LOCK('a'), IS_USED_LOCK('a')",
	"SELECT CONNECTION_ID(), LAST_INSERT_ID(), COUNT(*) FROM log", "check SELECT * FROM t ORDER BY id",
	"BEGIN; UPDATE t SET n = 0 WHERE id = 3; DO SLEEP(0.5); UPDATE t SET n = 0 WHERE id = 4",
	"BEGIN; UPDATE t SET n = 0 WHERE id = 4; DO SLEEP(0.5); UPDATE t SET n = 0 WHERE id = 3",
}

func drawHard(p *sim.Process) (list steps) {
	for range 40 {
		list = append(list, hard[p.Rand("step", int64(len(hard)))])
	}
	return list
}

// runHard runs scenarios with faults on a new server, the last one first if backwards.
func runHard(t *testing.T, backwards bool) (seen, fingerprints []string) {
	const scenarios = 300
	db, space := host(t), sim.Service().Nodes(0, 0).Clients(4, 4).With("restart").Hosts("db")
	seen, fingerprints = make([]string, scenarios), make([]string, scenarios)
	for seed := range scenarios {
		if backwards {
			seed = scenarios - 1 - seed
		}
		seen[seed], fingerprints[seed] = run(t, db, sim.Generate(space, uint64(seed)), drawHard)
	}
	for _, code := range []string{"E1205", "E1213", "E1062"} {
		if !strings.Contains(fmt.Sprint(seen), code) {
			t.Errorf("no statement has had the error %s", code)
		}
	}
	return seen, fingerprints
}

// This process gets the same runs backwards as another gets forwards.
func TestRunsRepeat(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	other := child.Prints(t, func() {
		_, fingerprints := runHard(t, false)
		fmt.Println(fingerprints)
	}, "PASS")
	if child.Is() {
		return
	}
	seen, fingerprints := runHard(t, true)
	for seed, fingerprint := range fingerprints {
		if !strings.Contains(other, fingerprint) {
			t.Errorf("seed %d differs. Backwards, it gives: %s", seed, seen[seed])
		}
	}
}
