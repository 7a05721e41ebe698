package sqltext

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/sim/internal/history/callinfo"

	"pgregory.net/rapid"
)

var opaque = [][]string{{"Pick", "called"}, {"summary", "read"}, {"audited", "written"}}

// show returns the reads and the writes, with "?" if there may be more, and "!" for a session's lock.
func show(a callinfo.Access) string {
	text := fmt.Sprintf("%v > %v", a.Reads, a.Writes)
	if !a.IsKnown {
		text += " ?"
	}
	if a.TakesSessionLock {
		text += " !"
	}
	return strings.Join(strings.Fields(text), " ")
}

func TestTables(t *testing.T) {
	both := map[string]string{
		"":                     ">",
		"BEGIN":                ">",
		"SET x = 'from t'":     ">",
		"SHOW TABLES FROM app": ">",
		"SELECT 1":             ">",
		`SELECT a.x, b.from FROM s.A a, "B" b LEFT JOIN c ON c.x IN (1, 2), d ORDER BY x, y`: "a b c d >",
		"SELECT EXTRACT(year FROM at), x IS DISTINCT FROM y FROM a JOIN b USING (id)":        "a b >",
		"SELECT DISTINCT x FROM (a JOIN b ON true), (SELECT x, y FROM c) d":                  "a b c >",
		"(SELECT x FROM a) UNION SELECT x FROM b -- FROM c":                                  "a b >",
		"SELECT id FROM job LIMIT 1 FOR UPDATE SKIP LOCKED":                                  "job > job",
		"SELECT id FROM job FOR SHARE":                                                       "job >",
		"INSERT INTO a (x, y) VALUES (1, (SELECT max(y) FROM b)), (2, 3)":                    "b > a",
		"INSERT INTO a SELECT replace(x, 'a', 'b'), y FROM b":                                "b > a",
		"UPDATE a SET x = 1, y = (replace(y, 'a', 'b')) WHERE id IN (SELECT id FROM b)":      "a b > a",
		"DELETE FROM a WHERE x = 1; DELETE FROM b":                                           "a b > a b",
		"TRUNCATE TABLE a": "a > a",
		"WITH a AS (SELECT * FROM a), c (x) AS (SELECT 1 FROM b) SELECT * FROM a, c": "a b >",
		"WITH RECURSIVE r AS (SELECT 1 FROM a UNION SELECT 1 FROM r) TABLE r":        "a >",
		"CALL p()":                         "> ?",
		"CREATE TABLE a (x int)":           "> ?",
		"SELECT app.pick(1) FROM a":        "a > ?",
		"SELECT * FROM summary":            "summary > ?",
		"SELECT * FROM audited FOR UPDATE": "audited > audited",
		"DELETE FROM audited":              "audited > audited ?",
	}
	for _, c := range []struct {
		dialect Dialect
		own     map[string]string
	}{
		{PostgreSQL, map[string]string{
			`SELECT $q$ FROM b; $q$, E'\' FROM c', '\' FROM a`:                                     "a >",
			"WITH j AS (SELECT id FROM a FOR NO KEY UPDATE) UPDATE ONLY b SET x = 1 FROM j":        "a b > a b",
			"WITH gone AS (DELETE FROM a USING b RETURNING x, y) INSERT INTO c SELECT * FROM gone": "a b > a c",
			"INSERT INTO a VALUES (1) ON CONFLICT (id) DO UPDATE SET x = 1, y = 2":                 "> a",
			"MERGE INTO a USING b ON true WHEN MATCHED THEN UPDATE SET x = 1, y = 2":               "a b > a",
			"COPY a (x, y) FROM STDIN": "a > a",
			"SELECT * FROM generate_series(1, 2), LATERAL (SELECT 1 FROM a) s, pick(1)":                 "a > ?",
			"SELECT pg_try_advisory_lock($1)":                                                           "> (locks) !",
			"SELECT pg_advisory_xact_lock(1), pg_catalog.pg_advisory_unlock(2), count(*) FROM pg_locks": "(locks) > (locks)",
			"COPY (DELETE FROM a RETURNING x) TO STDOUT":                                                "a > a",
			"UPDATE ignore SET x = 1":                                                                   "ignore > ignore",
			"SELECT 1 INTO a":                                                                           "> ?",
			"DO $$ BEGIN NULL; END$$":                                                                   "> ?",
		}},
		{MySQL, map[string]string{
			"SELECT 'a\\' FROM b', 1--1 FROM `A` FORCE INDEX (i, j), c # FROM d":   "a c >",
			"SELECT x FROM a /*!80000 FOR UPDATE */":                               "a > a",
			"INSERT IGNORE a SELECT 1 FROM b ON DUPLICATE KEY UPDATE x = 1, y = 2": "b > a",
			"REPLACE INTO a SET x = 1, y = 2":                                      "> a",
			"UPDATE LOW_PRIORITY a JOIN b USING (id) SET a.x = 1":                  "a b > a b",
			"DELETE x FROM a x JOIN b ON true":                                     "a b > a b",
			"SELECT GET_LOCK(?, 1) FROM dual":                                      "> (locks) !",
			"INSERT INTO offset (x) SELECT x FROM only, quick LIMIT 1 OFFSET 2":    "only quick > offset",
			"DELETE QUICK FROM offset":                                             "offset > offset",
			"DO RELEASE_LOCK('a')":                                                 "> (locks)",
			"SELECT IS_FREE_LOCK('a') INTO @free":                                  "(locks) >",
			"SET @x = (SELECT x FROM a)":                                           "a >",
			"SET a = 1, @@GLOBAL.b = 2":                                            "> ?",
			"SELECT NEXT VALUE FOR s":                                              "> ?",
		}},
	} {
		r := NewReader(c.dialect, opaque)
		for _, cases := range []map[string]string{both, c.own} {
			for sql, want := range cases {
				if got := show(new(Transaction).Run(r.Read(sql))); got != want {
					t.Errorf("%s: got %q, want %q", sql, got, want)
				}
			}
		}
	}
}

func TestMySQLLines(t *testing.T) {
	call := NewReader(MySQL, nil).Read("# why\n/*!50000 select */ `a#b`, 'it\\'s # 1', \"x\" -- c\nFROM t /*+ hint */ WHERE n = 2--1;").Call
	got, want := call.Name+"|"+call.Key, "SELECT|select `a#b`, ?, ? FROM t WHERE n = ?--?"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestAnyTextIsRead(t *testing.T) {
	pieces := strings.Split("select |with |recursive |from |update |a|e|(|)|,|.|;|'|\"|`|\\|$|--|/*|/*!|*/|#|\n", "|")
	rapid.Check(t, func(t *rapid.T) {
		sql := strings.Join(rapid.SliceOf(rapid.SampledFrom(pieces)).Draw(t, "sql"), "")
		for _, d := range []Dialect{PostgreSQL, MySQL} {
			if NewReader(d, nil).Read(sql).Call.Name == "" {
				t.Fatal("the call has no name")
			}
		}
	})
}
