package postgres

import (
	"bufio"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
)

// start returns a host and its folder.
func start(t *testing.T) (db sim.Option, folder string) {
	needServer(t)
	db = simpg.Host(t, "db", func(dsn string) error {
		for _, driver := range []string{"pgx", "postgres"} {
			pool, _ := sql.Open(driver, dsn) // it stays open, as that of a careless migration does
			if err := pool.QueryRow("SELECT setting FROM pg_settings, pg_sleep(0.01) WHERE name = 'unix_socket_directories'").Scan(&folder); err != nil {
				return err
			}
		}
		return nil
	})
	return db, folder
}

// processesIn returns those that work in a folder, or below it.
func processesIn(folder string) (pids []int) {
	links, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, link := range links {
		command, _ := os.ReadFile(link)
		if dir, _ := os.Readlink(filepath.Dir(link) + "/cwd"); strings.HasPrefix(dir, folder) || strings.Contains(string(command), folder) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
			pids = append(pids, pid)
		}
	}
	return pids
}

func isGone(folder string) bool {
	_, err := os.Stat(folder)
	return errors.Is(err, os.ErrNotExist) && len(processesIn(folder)) == 0
}

func TestNothingIsLeft(t *testing.T) {
	var folder string
	t.Run("server", func(t *testing.T) {
		var db sim.Option
		db, folder = start(t)
		seen, _ := run(t, db, plain(1), func(*sim.Process) steps { return steps{"SELECT current_setting('listen_addresses') = ''"} })
		if seen != "c1 0s [[t]]" || isGone(folder) {
			t.Errorf("it listens on TCP, or is not in %s: %s", folder, seen)
		}
	})
	if folder != "" && !isGone(folder) {
		t.Errorf("%s or its processes %v are left", folder, processesIn(folder))
	}
}

func TestNothingIsLeftAfterKill(t *testing.T) {
	if needServer(t); child.Is() {
		db, folder := start(t)
		run(t, db, plain(1), func(*sim.Process) steps { return steps{"SELECT 1"} })
		fmt.Println("folder", folder)
		time.Sleep(time.Minute)
		return
	}
	process := child.Command(t)
	out, _ := process.StdoutPipe()
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	var folder string
	for lines := bufio.NewScanner(out); folder == "" && lines.Scan(); {
		fmt.Sscanf(lines.Text(), "folder %s", &folder)
	}
	process.Process.Kill()
	process.Wait()
	for tries := 0; !isGone(folder); tries++ {
		if time.Sleep(20 * time.Millisecond); tries == 1000 || folder == "" {
			t.Fatalf("%q or its processes %v are left", folder, processesIn(folder))
		}
	}
}

// execute is a workload that ignores errors.
func execute(driver, dsn, query string, args ...any) sim.Workload {
	return func(p *sim.Process) {
		db, _ := sql.Open(driver, dsn)
		defer db.Close()
		db.ExecContext(p.Context(), query, args...)
	}
}

func TestServerDies(t *testing.T) {
	childFails(t, func() {
		db, folder := start(t)
		runs := 0
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			if runs++; runs == 10 {
				state, _ := os.ReadFile(folder + "/data/postmaster.pid")
				var postmaster int
				fmt.Sscan(string(state), &postmaster)
				syscall.Kill(postmaster, syscall.SIGQUIT)
			}
			execute("pgx", dsn, "SELECT 1")(p)
		}, db)
	}, "simpg: the server has died", "The end of its log:.*immediate shutdown", "!Cause:")
}

// A full disk is no fault of the scenario, so the code must not get to handle it.
func TestFullDisk(t *testing.T) {
	needServer(t)
	if !child.Is() {
		temp, _ := os.MkdirTemp("/tmp", "pg")
		defer os.Remove(temp)
		process := child.Command(t)
		script := []string{"--mount", "sh", "-c", `mount -t tmpfs -o size=150m,mode=755 none "$TMPDIR" && echo mounted && exec "$@"`, "sh"}
		mounted := exec.Command("unshare", append(script, process.Args...)...)
		mounted.Env = append(process.Env, "TMPDIR="+temp)
		out, err := mounted.CombinedOutput()
		if !strings.HasPrefix(string(out), "mounted") {
			testservers.NeedAvailable(t, testservers.Mount, fmt.Errorf("no small file system: %v: %s", err, out))
		}
		if want := regexp.MustCompile(`(?s)no fault of the scenario: ERROR 53100.*has 0 MB free.*--- FAIL`); !want.Match(out) {
			t.Errorf("want %s, got:\n%s", want, out)
		}
		return
	}
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		execute("pgx", dsn, "COPY (SELECT repeat('x', 1000000) FROM generate_series(1, 150)) TO '"+os.Getenv("TMPDIR")+"/open/filler'")(p)
	}, simpg.Host(t, "db", func(string) error {
		open := os.Getenv("TMPDIR") + "/open"
		return errors.Join(os.Mkdir(open, 0o777), os.Chmod(open, 0o777))
	}))
}

func TestClearErrors(t *testing.T) {
	testkit.Long(t)
	check := func(w sim.Workload) func(*testing.T) {
		return func(t *testing.T) { simtest.Check(t, sim.Service(), w, host(t)) }
	}
	query := func(host, sql string) func(*testing.T) {
		return check(func(p *sim.Process) { p.Cleanup(func() { simpg.Query(p, host, sql) }) })
	}
	for name, c := range map[string]struct {
		test func(*testing.T)
		want string
	}{
		"migration": {func(t *testing.T) { simpg.Host(t, "db", simpg.SQL("CREATE TABEL t ()")) },
			`the migration has failed: ERROR 42601: syntax error at or near "TABEL".* its log:.*STATEMENT: CREATE TABEL`},
		"no_server": {func(t *testing.T) {
			t.Setenv("DRIFTLOCK_POSTGRES", t.TempDir())
			simpg.Host(t, "db", nil)
		}, "DRIFTLOCK_POSTGRES must be a folder with the programs of PostgreSQL"},
		"no_compiler": {func(t *testing.T) {
			if initdb, err := exec.LookPath("initdb"); err == nil && os.Getenv("DRIFTLOCK_POSTGRES") == "" {
				initdb, _ = filepath.EvalSymlinks(initdb)
				t.Setenv("DRIFTLOCK_POSTGRES", filepath.Dir(initdb))
			}
			t.Setenv("PATH", t.TempDir())
			simpg.Host(t, "db", nil)
		}, "needs a C compiler.*apt-get install gcc"},
		"tls": {check(execute("postgres", dsn+"?sslmode=require", "SELECT 1")), "executed nothing .* sslmode=disable"},
		"missing_table": {check(execute("pgx", dsn, "DELETE FROM u WHERE id = $1", 1)),
			`DELETE FROM u WHERE id = \? never worked .* relation "u" does not exist \(setup_test.go:\d+\)`},
		"always_refused": {check(execute("pgx", dsn, "INSERT INTO t (n) VALUES (1)")), "never worked .* 23502"},
		"query_error":    {query("db", "TABLE u"), `simpg.Query\("TABLE u"\): ERROR 42P01`},
		"query_writes":   {query("db", "DELETE FROM t"), "read-only transaction"},
		"query_waits":    {query("db", "SELECT pg_sleep(1)"), "it waits for a lock, or for time to pass"},
		"query_host":     {query("database", "TABLE t"), `no simpg.Host named "database"`},
	} {
		t.Run(name, func(t *testing.T) { childFails(t, func() { c.test(t) }, c.want, "!panic") })
	}
}

func TestSavedScenarioNotesTheVersion(t *testing.T) {
	childPrints(t, func() {
		sc, file := plain(1), filepath.Join(t.TempDir(), "old.json")
		sc.Clients[1].Store = "PostgreSQL 9"
		os.WriteFile(file, sc.AppendJSON(nil), 0o666)
		simtest.Replay(t, file, execute("pgx", dsn, "SELECT 1"), host(t))
	}, `was found with PostgreSQL 9, and this is PostgreSQL 1\d`)
}

func TestPassOfAFailureFromAnotherVersionShowsNoFix(t *testing.T) {
	childPrints(t, func() {
		sc, file := plain(1), filepath.Join(t.TempDir(), "old.json")
		sc.Clients[1].Store = "PostgreSQL 9"
		sc.SavedBy, sc.About = 1, "c1 failed in this scenario."
		os.WriteFile(file, sc.AppendJSON(nil), 0o666)
		t.Setenv("DRIFTLOCK_SCENARIO", file)
		simtest.Check(t, sim.Service(), execute("pgx", dsn, "SELECT 1"), host(t))
	}, `passes now.* But it was found with PostgreSQL 9, and this is PostgreSQL 1\d`)
}
