//go:build linux || darwin

package handover

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/textio/cmdline"
)

var settings = []debug.BuildSetting{{Key: "-gcflags", Value: "-N -l"}, {Key: "-ldflags", Value: "-X 'a.b=c -race'"}, {Key: "-tags", Value: "a,b"}}

// A shell poses as the go command, and runs the script "test".
func TestFlagsOfParent(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	dir = filepath.Join(dir, "my café")
	if err := errors.Join(err, os.Mkdir(dir, 0o777), os.WriteFile(filepath.Join(dir, "test"), []byte("echo; read x"), 0o666)); err != nil {
		t.Fatal(err)
	}
	args := []string{"-gcflags", "-N -l", "-ldflags=-X 'a.b=c -race'", "--modfile", "alt.mod", "./...", "-run", "X", "-args", "-race"}
	cmd := &exec.Cmd{Path: "/bin/sh", Args: append([]string{"/My Tools/go/bin/go", "test"}, args...), Dir: dir}
	stdin, errIn := cmd.StdinPipe()
	stdout, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer stdin.Close()
	stdout.Read(make([]byte, 1))

	want := goCommand{dir, cmdline.ParseArguments(args)}
	for name, read := range map[string]func(int) (goCommand, error){
		"Linux": readProc,
		"macOS": func(pid int) (goCommand, error) { return askPS(pid, settings) },
	} {
		t.Run(name, func(t *testing.T) {
			got, err := read(cmd.Process.Pid)
			if got.dir == "" && errors.Is(err, os.ErrNotExist) {
				t.Skip("this computer lacks /proc, ps or lsof:", err)
			}
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, %v\nwant %+v", got, err, want)
			}
			if _, err := read(os.Getpid()); !errors.Is(err, errNotGoTest) {
				t.Errorf("a test binary is taken for go test: %v", err)
			}
		})
	}
	flags := recipe{want, &debug.BuildInfo{Settings: settings}}.flags()
	if !slices.Equal(flags, []string{"-gcflags=./...=-N -l", "-gcflags=-N -l", "-ldflags=-X 'a.b=c -race'", "-modfile=alt.mod"}) {
		t.Errorf("the second build has the flags %q", flags)
	}
}

func TestUnclearLineIsRefused(t *testing.T) {
	for _, line := range []string{
		"go test -gcflags=x=-B -l -gcflags=-N -l", "go test -toolexec wrap -v", "go tool test2json test", "/bin/sh /usr/bin/go test",
	} {
		if typed, err := parseUnquoted(line, settings); err == nil {
			t.Errorf("%s is read as %+v", line, typed)
		}
	}
}

func TestEachBuildFlagIsKnown(t *testing.T) {
	notRepeated := strings.Fields("C a n p v work x json modcacherw overlay")
	help, err := exec.Command("go", "help", "build").Output()
	listed := regexp.MustCompile(`(?m)^\t-(\w+)`).FindAllStringSubmatch(string(help), -1)
	if err != nil || len(listed) < len(buildFlags) {
		t.Fatalf("go help build: %v\n%s", err, help)
	}
	for _, flag := range listed {
		if !slices.Contains(buildFlags, flag[1]) && !slices.Contains(notRepeated, flag[1]) {
			t.Errorf("the second build would drop -%s", flag[1])
		}
	}
}

func TestOtherBuildIsRefused(t *testing.T) {
	with := func(key, value string) *debug.BuildInfo {
		return &debug.BuildInfo{Settings: []debug.BuildSetting{{Key: key, Value: value}}}
	}
	plain := new(debug.BuildInfo)
	for _, c := range []struct {
		first, second *debug.BuildInfo
		isSame        bool
	}{
		{plain, with("-gcflags", "all=-dwarf=false"), true},
		{with("-ldflags", "-X a.b=c"), with("-ldflags", "-s -w"), false},
		{with("-race", "true"), plain, false},
		{plain, with("-tags", "x"), false},
		{plain, &debug.BuildInfo{GoVersion: "go1.99"}, false},
	} {
		if err := (recipe{info: c.first}).compare(c.second); (err == nil) != c.isSame {
			t.Errorf("%v and %v: %v", c.first, c.second, err)
		}
	}
}

func TestTimeForTests(t *testing.T) {
	for _, c := range [][3]time.Duration{{30, 40, 30}, {30, 70, 15}, {0, 500, 0}} {
		if got := timeForTests(c[0]*time.Second, c[1]*time.Second); got != c[2]*time.Second {
			t.Errorf("a timeout of %d s leaves %v after a build of %d s", c[0], got, c[1])
		}
	}
}

func TestSlowBuildAdvisesALongerTimeout(t *testing.T) {
	for timeout, want := range map[time.Duration]string{
		30 * time.Second: "-timeout 30m",
		20 * time.Minute: "-timeout 60m",
		time.Hour:        "-timeout 180m",
	} {
		ctx, cancel := buildContext(time.Now().Add(-24*time.Hour), timeout)
		cancel()
		if err := context.Cause(ctx); !errors.Is(err, errTimeout) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("after %v: got %q, want the advice %s", timeout, err, want)
		}
	}
}

func TestStore(t *testing.T) {
	s, now := store(t.TempDir()), time.Now()
	entries := map[string]entry{}
	for key, age := range map[string]time.Duration{"new": 0, "older": time.Hour, "stale": 2 * maxAge, "locked": 3 * maxAge} {
		e, err := s.lock(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.WriteFile(e.binary(), make([]byte, 10), 0o666), os.Chtimes(e.dir(), now, now.Add(-age))); err != nil {
			t.Fatal(err)
		}
		entries[key] = e
		if key != "locked" {
			e.unlock()
		}
	}
	defer entries["locked"].unlock()
	keeps := func(room int64, kept ...string) {
		s.prune(now, room)
		for key, e := range entries {
			if e.hasBinary() != slices.Contains(kept, key) {
				t.Errorf("with room for %d bytes, the entry %q has a binary: %v", room, key, e.hasBinary())
			}
		}
	}
	keeps(100, "new", "older", "locked")
	keeps(15, "new", "locked")

	ctx, cancel := context.WithTimeoutCause(t.Context(), 50*time.Millisecond, errTimeout)
	defer cancel()
	if _, err := s.lock(ctx, "locked"); err != errTimeout {
		t.Errorf("the second lock of an entry returns %v", err)
	}
}
