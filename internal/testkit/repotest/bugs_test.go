package repotest

import (
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
)

// A bug is a change to the code that some test must notice. testdata/bugs.txt lists them.
type bug struct {
	what, where, old, new string
	isLong                bool // its test runs only with DRIFTLOCK_LONG
}

var shareOfBugs = flag.String("bugs", "1/1", "the share of testdata/bugs.txt that TestBugs plants, such as 2/6")

// TestBugs plants one bug after another, and wants the test that it names to fail. That takes
// minutes, so it needs DRIFTLOCK_LONG=1. Otherwise it only checks that each bug can still be
// planted. To plant only some, use a word of their description:
//
//	DRIFTLOCK_LONG=1 go test ./internal/testkit/repotest -run TestBugs/watchdog -v
func TestBugs(t *testing.T) {
	code, timeouts, dir := readCode(t), map[string]time.Duration{}, ""
	if testkit.IsLong() {
		dir = copyRepository(t)
	}
	for _, b := range chosenShare(t, readBugs(t)) {
		t.Run(b.what, func(t *testing.T) {
			b.findTest(t)
			file := ""
			for name, text := range code {
				switch n := strings.Count(text, b.old); {
				case n > 1 || n == 1 && file != "":
					t.Fatalf("testdata/bugs.txt: this text is in the code more than once, so add more lines to it\n%s", b.old)
				case n == 1:
					file = name
				}
			}
			if file == "" {
				t.Fatalf("testdata/bugs.txt: this text is not in the code any more, so update it\n%s", b.old)
			}
			testkit.Long(t)
			if timeouts[b.where] == 0 {
				timeouts[b.where] = b.runUnplanted(t, dir)
			}
			b.plant(t, dir, file, code[file], timeouts[b.where])
		})
	}
}

// chosenShare returns the bugs that the flag -bugs asks for. Neighbours stay together, because they share their builds.
func chosenShare(t *testing.T, bugs []bug) []bug {
	var index, of int
	if _, err := fmt.Sscanf(*shareOfBugs, "%d/%d", &index, &of); err != nil || index < 1 || index > of {
		t.Fatalf("-bugs is %q, want a share such as 2/6", *shareOfBugs)
	}
	return bugs[len(bugs)*(index-1)/of : len(bugs)*index/of]
}

var (
	packageAndTest = regexp.MustCompile(`^(?:machines )?(\S+) .*-run[ =]([^\s/]+)`)
	testFunction   = regexp.MustCompile(`(?m)^func (Test\w*)\(.*(\n\ttestkit\.Long\()?`)
)

// findTest fails unless the bug has a flag -run that matches a test of its package. It sets isLong.
func (b *bug) findTest(t *testing.T) {
	named := packageAndTest.FindStringSubmatch(b.where)
	if named == nil {
		t.Fatalf("testdata/bugs.txt: add -run with the test that notices the bug to %q", b.where)
	}
	folder, pattern := named[1], regexp.MustCompile(named[2])
	files, _ := filepath.Glob(folder + "/*_test.go") // a bad folder has no tests
	for _, file := range files {
		for _, function := range testFunction.FindAllStringSubmatch(readText(t, file), -1) {
			if pattern.MatchString(function[1]) {
				b.isLong = function[2] != ""
				return
			}
		}
	}
	t.Fatalf("testdata/bugs.txt: no test of %s matches %s", folder, pattern)
}

// copyRepository returns a folder in which bugs can be planted. An overlay would not do, because machines need their own.
func copyRepository(t *testing.T) string {
	dir := t.TempDir()
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "node_modules"):
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(dir, name), 0o755)
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name), data, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// runUnplanted wants the bug's tests to pass without it, and returns the timeout for a run with it. A test that times out
// counts as having noticed the bug, so the timeout grows on a slow machine.
func (b *bug) runUnplanted(t *testing.T, dir string) (timeout time.Duration) {
	began := time.Now()
	out, failed := b.runTests(t, dir, 20*time.Minute) // a test may compile a module with empty caches
	if len(failed) > 0 {
		t.Fatalf("the tests fail without a bug:\n%s", out)
	}
	return max(2*time.Minute, 2*time.Since(began))
}

// plant runs the tests of the bug's package in a copy of the repository, with the bug in the text of one file.
func (b *bug) plant(t *testing.T, dir, file, text string, timeout time.Duration) {
	write := func(text string) {
		err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	}
	write(strings.Replace(text, b.old, b.new, 1))
	defer write(text)
	out, failed := b.runTests(t, dir, timeout)
	if len(failed) == 0 {
		t.Fatalf("no test of %s notices the bug:\n%s", b.where, out)
	}
	t.Logf("noticed by %s", bytes.Join(failed, []byte(", ")))
}

var failedTest = regexp.MustCompile(`(?m)^--- FAIL: \S+|^(panic|fatal error): .*`)

// runTests returns the output of the tests that must notice the bug, and those that have failed.
func (b *bug) runTests(t *testing.T, dir string, timeout time.Duration) (out []byte, failed [][]byte) {
	command := fmt.Sprintf("test -count=1 -failfast -vet=off -timeout=%v ", timeout)
	where, onMachines := strings.CutPrefix(b.where, "machines ")
	if onMachines {
		command = "run ./cmd/tool/replay " + command // cmd/replay would compile the planted simulator a second time
	}
	args := strings.Fields(command + where)
	if last := len(args) - 1; strings.Contains(args[last], "@") {
		args[last] = modfileWith(t, dir, args[last])
	}
	if !onMachines { // most of the time goes into compiling; on machines, -N would compile the standard library again
		args = append(args, "-gcflags=driftlock/...=-N -l -dwarf=false")
	}
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "DRIFTLOCK_LONG=", "DRIFTLOCK_THOROUGH=1")
	if b.isLong {
		cmd.Env = append(cmd.Env, "DRIFTLOCK_LONG=1")
	}
	out, err := cmd.CombinedOutput()
	failed = failedTest.FindAll(out, -1)
	if bytes.Contains(out, []byte(" failed]")) || err != nil && len(failed) == 0 {
		t.Fatalf("%v\n%s", err, out)
	}
	return out, failed
}

// modfileWith returns the flag for a copy of the repository's go.mod that has another version of a requirement.
func modfileWith(t *testing.T, dir, requirement string) string {
	folder := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(readText(t, name)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	modfile := "-modfile=" + filepath.Join(folder, "go.mod")
	get := exec.CommandContext(t.Context(), "go", "-C", dir, "get", modfile, requirement)
	if out, err := get.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return modfile
}

// readBugs reads testdata/bugs.txt. Each paragraph has a description, a package with any flags
// for its tests, and a change.
func readBugs(t *testing.T) (bugs []bug) {
	text, err := os.ReadFile("testdata/bugs.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, paragraph := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(paragraph, "\n")
		b := bug{what: lines[0], where: lines[1]}
		var old, new []string
		for _, line := range lines[2:] {
			if rest, ok := strings.CutPrefix(line, "-"); ok {
				old = append(old, rest)
			} else {
				new = append(new, strings.TrimPrefix(line, "+"))
			}
		}
		b.old, b.new = strings.Join(old, "\n"), strings.Join(new, "\n")
		bugs = append(bugs, b)
	}
	return bugs
}

// readCode returns the text of each Go file except tests, by its name.
func readCode(t *testing.T) map[string]string {
	code := make(map[string]string)
	err := filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := os.ReadFile(name)
		code[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return code
}
