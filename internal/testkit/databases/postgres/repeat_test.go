package postgres

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
)

// hard are steps that wait, time out, deadlock, and show where rows lie.
var hard = steps{
	"BEGIN", "BEGIN", "BEGIN ISOLATION LEVEL SERIALIZABLE", "COMMIT", "COMMIT", "ROLLBACK", "300ms", "2s", "dial", "cancel in 2s",
	"UPDATE t SET n = n + 1, at = clock_timestamp() WHERE id = 1 + floor(random() * 2) RETURNING ctid, *",
	"UPDATE t SET n = n + 1 WHERE id = 3 RETURNING ctid", "UPDATE t SET n = n + 1 WHERE id = 4 RETURNING ctid",
	"INSERT INTO log (who) SELECT gen_random_uuid() FROM generate_series(1, 80) RETURNING ctid, *",
	"DELETE FROM log WHERE id IN (SELECT id FROM log LIMIT 50 FOR UPDATE SKIP LOCKED) RETURNING ctid",
	"INSERT INTO t VALUES (5, 0) ON CONFLICT (id) DO UPDATE SET n = t.n + 1 RETURNING n",
	"SET lock_timeout = '1500ms'", "SET statement_timeout = '4s'", "SET idle_in_transaction_session_timeout = '1900ms'",
	"SELECT pg_advisory_xact_lock(1), pg_sleep(random())", "LISTEN news", "SELECT pg_notify('news', now()::text)",
	"CREATE INDEX CONCURRENTLY ON log (who)", "TRUNCATE log", "SELECT sum(id), uuid_generate_v1() FROM log TABLESAMPLE BERNOULLI (50)",
	"SELECT pg_backend_pid(), count(*) FROM log", "check TABLE t",
	"UPDATE t SET n = 0 WHERE id = 3; SELECT pg_sleep(0.5); UPDATE t SET n = 0 WHERE id = 4",
	"UPDATE t SET n = 0 WHERE id = 4; SELECT pg_sleep(0.5); UPDATE t SET n = 0 WHERE id = 3",
}

func drawHard(p *sim.Process) (list steps) {
	for range 40 {
		list = append(list, hard[p.Rand("step", int64(len(hard)))])
	}
	return list
}

// fingerprints runs scenarios with faults on a new server, the last one first if backwards.
func fingerprints(t *testing.T, backwards bool) (all []string) {
	db, scenarios, seen := host(t), 30, ""
	if testkit.IsLong() {
		scenarios = 300
	}
	all = make([]string, scenarios)
	for seed := range scenarios {
		if backwards {
			seed = scenarios - 1 - seed
		}
		var notes string
		notes, all[seed] = run(t, db, sim.Generate(sim.Service().Clients(3, 3).With("restart").Hosts("db"), uint64(seed)), drawHard)
		seen += notes
	}
	for _, code := range []string{"40P01", "55P03", "57014"} {
		if !strings.Contains(seen, code) {
			t.Errorf("no statement has had the error %s", code)
		}
	}
	return all
}

// Two parallel tests and another process get the same runs, in whichever order.
func TestRunsRepeat(t *testing.T) {
	var mine [2][]string
	other := childPrints(t, func() { fmt.Println(fingerprints(t, false)) }, "PASS")
	if child.Is() {
		return
	}
	t.Run("parallel", func(t *testing.T) {
		for i := range mine {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				mine[i] = fingerprints(t, i == 1)
			})
		}
	})
	for seed := range min(len(mine[0]), len(mine[1])) {
		if mine[0][seed] != mine[1][seed] {
			t.Errorf("seed %d gives %s forwards, and %s backwards", seed, mine[0][seed], mine[1][seed])
		}
	}
	if !strings.Contains(other, fmt.Sprint(mine[0])) {
		t.Errorf("in this process:\n%v\nin another:\n%s", mine[0], other)
	}
}
