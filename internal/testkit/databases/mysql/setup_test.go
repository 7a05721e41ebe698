package mysql

import (
	"bufio"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/simmysql"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// start returns a host, its folder and its process.
func start(t *testing.T) (db sim.Option, folder string, pid int) {
	testkit.Long(t)
	needServer(t)
	var file string
	db = simmysql.Host(t, "db", func(dsn string) error {
		pool, _ := sql.Open("mysql", dsn) // it stays open, in a transaction, as that of a careless migration may
		_, err := pool.Exec(schema + "; " + hold)
		return errors.Join(err, pool.QueryRow("SELECT @@pid_file").Scan(&file))
	})
	text, _ := os.ReadFile(file)
	pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	if pid <= 0 {
		t.Fatalf("%s has no process ID", file)
	}
	return db, filepath.Dir(filepath.Dir(file)), pid
}

func isGone(folder string, pid int) bool {
	_, err := os.Stat(folder)
	return errors.Is(err, os.ErrNotExist) && syscall.Kill(pid, 0) != nil
}

func TestNothingIsLeft(t *testing.T) {
	var folder string
	var pid int
	t.Run("server", func(t *testing.T) {
		var db sim.Option
		db, folder, pid = start(t)
		if seen := alone(t, db, "SELECT @@skip_networking, n FROM t WHERE id = 1 FOR UPDATE"); seen != "[[1 0]]" || isGone(folder, pid) {
			t.Errorf("it listens on TCP, or is not in %s: %s", folder, seen)
		}
	})
	if folder != "" && !isGone(folder, pid) {
		t.Errorf("%s or process %d is left", folder, pid)
	}
}

func TestNothingIsLeftAfterKill(t *testing.T) {
	testkit.Long(t)
	if needServer(t); child.Is() {
		db, folder, pid := start(t)
		alone(t, db, "SELECT 1")
		fmt.Println("server", folder, pid)
		time.Sleep(time.Minute)
		return
	}
	process := child.Command(t)
	out, _ := process.StdoutPipe()
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	var folder string
	var pid int
	for lines := bufio.NewScanner(out); pid == 0 && lines.Scan(); {
		fmt.Sscanf(lines.Text(), "server %s %d", &folder, &pid)
	}
	process.Process.Kill()
	process.Wait()
	for tries := 0; pid == 0 || !isGone(folder, pid); tries++ {
		if time.Sleep(20 * time.Millisecond); tries == 1000 || pid == 0 {
			t.Fatalf("%q or process %d is left", folder, pid)
		}
	}
}

// execute is a workload that ignores errors.
func execute(address, query string, args ...any) sim.Workload {
	return func(p *sim.Process) {
		db, _ := sql.Open("mysql", "u:p@tcp(db)/"+address)
		defer db.Close()
		db.ExecContext(p.Context(), query, args...)
	}
}

func TestServerDies(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	child.Fails(t, func() {
		db, _, pid := start(t)
		runs := 0
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			if runs++; runs == 10 {
				syscall.Kill(pid, syscall.SIGKILL)
			}
			execute("x", "SELECT 1")(p)
		}, db)
	}, "simmysql: .*the server has died", "The end of its log:", "!Cause:")
}

func TestClearErrors(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	check := func(w sim.Workload) func(*testing.T) {
		return func(t *testing.T) { simtest.Check(t, sim.Service(), w, host(t)) }
	}
	query := func(sql string) func(*testing.T) {
		return check(func(p *sim.Process) { p.Cleanup(func() { simmysql.Query(p, "db", sql) }) })
	}
	migrate := func(sql string) func(*testing.T) {
		return func(t *testing.T) { simmysql.Host(t, "db", simmysql.SQL(sql)) }
	}
	for name, c := range map[string]struct {
		test func(*testing.T)
		want string
	}{
		"migration":    {migrate("CREATE TABEL t (n INT)"), `the migration has failed: ERROR 1064: .*TABEL`},
		"source":       {migrate("DO 1;\nsource more.sql"), `is a command of the program mysql.* \(line 2 of`},
		"collation":    {migrate("CREATE TABLE t (s TEXT) COLLATE nonesuch"), `ERROR 1273.* script\)(\. This server is MariaDB.* DRIFTLOCK_MYSQL| --- FAIL)`},
		"own_database": {migrate("CREATE TABLE mysql.t (n INT)"), "tables in the server's own database mysql"},
		"no_server": {func(t *testing.T) {
			t.Setenv("DRIFTLOCK_MYSQL", "/bin/true")
			simmysql.Host(t, "db", nil)
		}, "DRIFTLOCK_MYSQL must name the program mariadbd or mysqld"},
		"tls":           {check(execute("x?tls=true", "SELECT 1")), "executed nothing .* tls=false"},
		"missing_table": {check(execute("x", "DELETE FROM u WHERE id = ?", 1)), `DELETE FROM u WHERE id = \? never worked .* 1146.* \(setup_test.go:\d+\)`},
		"accounts":      {check(execute("x", "CREATE USER u")), "a run has changed accounts"},
		"events":        {check(execute("x", "SET GLOBAL event_scheduler = ON")), "the event scheduler cannot be simulated"},
		"statement_time": {check(execute("x?max_statement_time=0.5", "SELECT 1")),
			"max_statement_time cannot be simulated|Unknown system variable"},
		"two_names":    {check(func(p *sim.Process) { execute(p.Name(), "SELECT 1")(p) }), `use the databases "c\d" and "c\d"`},
		"query_error":  {query("SELECT * FROM u"), `simmysql.Query\("SELECT \* FROM u"\): ERROR 1146`},
		"query_writes": {query("DELETE FROM t"), "READ ONLY transaction"},
		"query_waits":  {query("SELECT SLEEP(1)"), "it waits for a lock, or for time to pass"},
		"query_host": {check(func(p *sim.Process) { p.Cleanup(func() { simpg.Query(p, "db", "SELECT 1") }) }),
			`no simpg.Host named "db"`},
	} {
		t.Run(name, func(t *testing.T) { child.Fails(t, func() { c.test(t) }, c.want, "!panic") })
	}
}
