package sqlhost_test

import (
	"bufio"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/internal/usercode/sql/postgres"
	"driftlock/sim/internal/usercode/sql/sqlhost"
)

const folderPrefix = "driftlock-simpg-"

type server interface{ Path(...string) string }

func need(t *testing.T) {
	t.Helper()
	testkit.Slow(t)
	if err := postgres.Available(); err != nil {
		testservers.Need(t, testservers.Postgres, fmt.Errorf("%w: %w", testservers.ErrMissing, err))
	}
}

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("this is about root")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ownTemp gives the test a TMPDIR of its own, which the server can enter.
func ownTemp(t *testing.T) string {
	t.Helper()
	temp, err := os.MkdirTemp("/tmp", "pg")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(temp) })
	must(t, os.Chmod(temp, 0o755))
	t.Setenv("TMPDIR", temp)
	return temp
}

func startServer(t *testing.T, statements ...string) server {
	t.Helper()
	s, err := postgres.Start(func(dsn string) error { return postgres.Exec(dsn, statements...) })
	must(t, err)
	t.Cleanup(s.Stop)
	return s.(server)
}

func statOf(t *testing.T, path string) *syscall.Stat_t {
	t.Helper()
	info, err := os.Lstat(path)
	must(t, err)
	return info.Sys().(*syscall.Stat_t)
}

func TestRootKeepsToItsOwnFolder(t *testing.T) {
	testkit.Thorough(t)
	need(t)
	needRoot(t)
	ownTemp(t)
	defer syscall.Umask(syscall.Umask(0o077))
	s := startServer(t, "COPY (SELECT) TO PROGRAM 'cat >../written'")

	server := statOf(t, s.Path(sqlhost.Home, "written")).Uid
	if account, err := user.LookupId(fmt.Sprint(server)); err == nil {
		t.Errorf("the SQL runs as %s", account.Username)
	}
	must(t, filepath.WalkDir(s.Path(), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || path == s.Path(sqlhost.Home) {
			return err
		}
		file, parent := statOf(t, path), statOf(t, filepath.Dir(path))
		if file.Uid == 0 && (parent.Uid != 0 || parent.Mode&0o022 != 0) {
			t.Errorf("root has made %s in a folder of user %d with mode %o", path, parent.Uid, parent.Mode)
		}
		return nil
	}))
	if mode := statOf(t, s.Path()).Mode; mode&0o007 != 0 {
		t.Errorf("others can enter the folder: its mode is %o", mode)
	}
}

func TestRootAvoidsTempThatOthersControl(t *testing.T) {
	needRoot(t)
	const other = 65521
	for _, c := range []struct {
		name  string
		owner int
		mode  fs.FileMode
		want  string
	}{
		{"root's", 0, 0o755, ""},
		{"sticky", 0, 0o777 | fs.ModeSticky, ""},
		{"open", 0, 0o777, "another user could replace"},
		{"open to a group", 0, 0o775, "another user could replace"},
		{"another's", other, 0o755, "another user could replace"},
		{"closed", 0, 0o700, "cannot enter"},
	} {
		t.Run(c.name, func(t *testing.T) {
			above := ownTemp(t)
			must(t, os.Mkdir(above+"/below", 0o755))
			must(t, os.Chown(above, c.owner, 0))
			must(t, os.Chmod(above, c.mode))
			for _, temp := range []string{above, above + "/below"} {
				if _, err := sqlhost.CheckTemp(temp); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("%s: got %v, want %q", temp, err, c.want)
				}
			}
		})
	}
}

// descendants returns a process and all below it, parents first.
func descendants(pid int) []int {
	all := []int{pid}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, stat := range stats {
		if fields := statFields(stat); len(fields) > 1 && fields[1] == strconv.Itoa(pid) {
			child, _ := strconv.Atoi(filepath.Base(filepath.Dir(stat)))
			all = append(all, descendants(child)...)
		}
	}
	return all
}

// statFields returns those after the name of a process: its state, its parent, and so on.
func statFields(path string) []string {
	stat, _ := os.ReadFile(path)
	return strings.Fields(string(stat[strings.LastIndex(string(stat), ")")+1:]))
}

func isRunning(pid int) bool {
	fields := statFields(fmt.Sprintf("/proc/%d/stat", pid))
	return len(fields) > 0 && fields[0] != "Z"
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("still not true: %s", what)
		}
	}
}

// A test is killed with its janitor and its keeper, as by a runner that ends a tree of processes.
func TestNextTestRemovesWhatIsLeft(t *testing.T) {
	testkit.Thorough(t)
	need(t)
	if os.Getenv("VICTIM") != "" {
		fmt.Println(startServer(t).Path())
		os.Stdin.Read(make([]byte, 1))
		return
	}
	ownTemp(t)
	victim := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	victim.Env = append(os.Environ(), "VICTIM=1")
	in, _ := victim.StdinPipe()
	defer in.Close()
	out, _ := victim.StdoutPipe()
	must(t, victim.Start())
	line, _ := bufio.NewReader(out).ReadString('\n')
	left := strings.TrimSpace(line)
	state, err := os.ReadFile(filepath.Join(left, sqlhost.Home, "data/postmaster.pid"))
	must(t, err)
	lines := strings.Split(string(state), "\n")
	postmaster, _ := strconv.Atoi(lines[0])
	segment := strings.Fields(lines[6])[1]

	var neighbour sqlhost.Folder
	must(t, neighbour.Create("simpg"))
	defer neighbour.Remove()
	if _, err := os.Stat(filepath.Join(left, sqlhost.Home, "data")); err != nil {
		t.Fatalf("a running test has lost its files: %v", err)
	}

	all, ofServer := descendants(victim.Process.Pid), descendants(postmaster)
	for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		for _, pid := range slices.Backward(all) {
			if !slices.Contains(ofServer, pid) {
				syscall.Kill(pid, signal)
			}
		}
	}
	victim.Wait()
	await(t, "the server has ended", func() bool { return !slices.ContainsFunc(all, isRunning) })
	await(t, "its shared memory is gone", func() bool {
		segments, _ := os.ReadFile("/proc/sysvipc/shm")
		return !slices.ContainsFunc(strings.Split(string(segments), "\n"), func(row string) bool {
			return row != "" && strings.Fields(row)[1] == segment
		})
	})
	if _, err := os.Stat(left); err != nil {
		t.Fatalf("the test shows nothing, because nothing is left: %v", err)
	}
	var next sqlhost.Folder
	must(t, next.Create("simpg"))
	next.Remove()
	for path, stays := range map[string]bool{left: false, next.Path(): false, neighbour.Path(): true} {
		if _, err := os.Stat(path); (err == nil) != stays {
			t.Errorf("%s should stay: %t, and has the error %v", path, stays, err)
		}
	}
}

func TestOnlyOwnFoldersAreRemoved(t *testing.T) {
	temp := ownTemp(t)
	withFile := func(name string) string {
		must(t, os.Mkdir(filepath.Join(temp, name), 0o700))
		must(t, os.WriteFile(filepath.Join(temp, name, "file"), nil, 0o600))
		return filepath.Join(temp, name)
	}
	abandoned, open := withFile(folderPrefix+"1"), withFile(folderPrefix+"2")
	kept := []string{withFile("linked"), withFile(folderPrefix + "notes"), open}
	must(t, os.Chmod(open, 0o777))
	must(t, os.Symlink(kept[0], filepath.Join(temp, folderPrefix+"3")))
	must(t, os.Symlink(kept[0], filepath.Join(abandoned, sqlhost.Home)))
	if os.Geteuid() == 0 {
		kept = append(kept, withFile(folderPrefix+"4"))
		must(t, os.Chown(kept[3], 65521, 0))
	}
	var running, next sqlhost.Folder
	must(t, running.Create("simpg"))
	defer running.Remove()
	must(t, os.WriteFile(running.Path("file"), nil, 0o600))
	must(t, next.Create("simpg"))
	next.Remove()
	for _, dir := range append(kept, running.Path()) {
		if _, err := os.Stat(dir + "/file"); err != nil {
			t.Error(err)
		}
	}
	if _, err := os.Stat(abandoned); err == nil {
		t.Errorf("%s is left", abandoned)
	}
}

// During the migration the folder has a link to the server's socket, whose name begins with a dot.
func TestFailedMigrationLeavesNothing(t *testing.T) {
	testkit.Thorough(t)
	need(t)
	temp := ownTemp(t)
	_, err := postgres.Start(func(dsn string) error { return postgres.Exec(dsn, "CREATE TABEL t ()") })
	if err == nil || !strings.Contains(err.Error(), "the migration has failed") {
		t.Fatalf("got the error %v", err)
	}
	left, err := os.ReadDir(temp)
	must(t, err)
	if len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}
