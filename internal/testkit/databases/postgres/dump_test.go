package postgres

import (
	"strings"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simpg"
)

// dump has what pg_dump writes besides plain statements.
const dump = `-- PostgreSQL database dump
\restrict key
SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.t (n integer, s text);
ALTER TABLE public.t OWNER TO deploy;
COPY public.t (n, s) FROM stdin;
1000	it's; one
2	\N
\.
\unrestrict key
`

func TestDumpLoadsAsSavedOnWindows(t *testing.T) {
	needServer(t)
	db := simpg.Host(t, "db", func(dsn string) error {
		for _, wrong := range []string{"SELECT 'é';\nSELECT\nnothing", "SELECT 1;\n\nSELECT 1/0", "\n\n\\i more.sql"} {
			if err := simpg.SQL(wrong)(dsn); err == nil || !strings.HasSuffix(err.Error(), "(line 3 of the script)") {
				t.Errorf("the error of line 3 in %q is %v", wrong, err)
			}
		}
		return simpg.SQL("\ufeff"+strings.ReplaceAll(dump, "\n", "\r\n"), "INSERT INTO t VALUES (1)")(dsn)
	})
	seen, _ := run(t, db, plain(1), func(*sim.Process) []string { return []string{"SELECT sum(n) FROM t"} })
	if !strings.Contains(seen, "1003") {
		t.Errorf("the rows give %s", seen)
	}
}
