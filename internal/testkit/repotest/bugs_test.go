package repotest

import (
	"flag"
	"fmt"
	"index/suffixarray"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
)

// A bug is a change to the code that some test must notice. testdata/bugs.txt lists them.
type bug struct {
	id, what, old, new string
	where              string // the package and the flags of its tests
	marks              []mark

	matches    int    // how often the code has the old text
	file       string // that has it
	isLong     bool   // its test runs only with DRIFTLOCK_LONG
	isSwitched bool   // see bugVariable
}

// A mark is a word before the package of an entry. The head of testdata/bugs.txt explains each.
type mark string

const (
	onMachines mark = "machines"
	crashes    mark = "crashes"
	hangs      mark = "hangs"
	rebuilt    mark = "rebuilt"
)

func (b *bug) has(m mark) bool { return slices.Contains(b.marks, m) }

func (b *bug) plantedIn(text string) string { return strings.Replace(text, b.old, b.new, 1) }

var shareOfBugs = flag.String("bugs", "1/1", "the share of testdata/bugs.txt that TestBugs plants, such as 2/6")

// TestBugs plants one bug after another, and wants the test that it names to fail. That takes
// minutes, so it needs DRIFTLOCK_LONG=1. Otherwise it only checks that each bug can still be
// planted. To plant only some, use a word of their description:
//
//	DRIFTLOCK_LONG=1 go test ./internal/testkit/repotest -run TestBugs/watchdog -v
func TestBugs(t *testing.T) {
	code, bugs := readCode(t), chosenShare(t, readBugs(t))
	findFiles(code, bugs)
	var switched string // the folder of the shared build
	if testkit.IsLong() {
		switched = copyRepository(t)
		for name, text := range switchedCode(t, code, bugs) {
			writeCode(t, filepath.Join(switched, name), text)
		}
	}
	timeouts := map[string]time.Duration{} // by command
	for _, b := range bugs {
		t.Run(b.what, func(t *testing.T) {
			b.findTest(t)
			switch {
			case b.matches == 0:
				t.Fatalf("testdata/bugs.txt: this text is not in the code any more, so update it\n%s", b.old)
			case b.matches > 1:
				t.Fatalf("testdata/bugs.txt: this text is in the code more than once, so add more lines to it\n%s", b.old)
			}
			testkit.Long(t)
			dir := switched
			if b.has(rebuilt) { // a test that reads source code would also see the bugs that are turned off
				dir = copyRepository(t)
			}
			command := strings.Join(b.arguments(), " ")
			if timeouts[command] == 0 {
				timeouts[command] = b.runUnplanted(t, dir)
			}
			b.plant(t, dir, code[b.file], timeouts[command])
		})
	}
}

// findFiles sets matches and file of each bug.
func findFiles(code map[string]string, bugs []*bug) {
	for name, text := range code {
		index := suffixarray.New([]byte(text))
		for _, b := range bugs {
			if n := len(index.Lookup([]byte(b.old), -1)); n > 0 {
				b.matches += n
				b.file = name
			}
		}
	}
}

// chosenShare returns the bugs that the flag -bugs asks for. Neighbours stay together, because they share their builds.
func chosenShare(t *testing.T, bugs []*bug) []*bug {
	var index, of int
	if _, err := fmt.Sscanf(*shareOfBugs, "%d/%d", &index, &of); err != nil || index < 1 || index > of {
		t.Fatalf("-bugs is %q, want a share such as 2/6", *shareOfBugs)
	}
	return bugs[len(bugs)*(index-1)/of : len(bugs)*index/of]
}

var (
	packageAndTest = regexp.MustCompile(`^(\S+) .*-run[ =]([^\s/]+)`)
	testFunction   = regexp.MustCompile(`^(Test\w*)\(.*(\n\ttestkit\.Long\()?`)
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
		for _, declaration := range strings.Split(readText(t, file), "\nfunc ") {
			function := testFunction.FindStringSubmatch(declaration)
			if function != nil && pattern.MatchString(function[1]) {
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

func writeCode(t *testing.T, file, text string) {
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// runUnplanted wants the bug's tests to pass without it, and returns the timeout for a run with it, which grows on a slow
// machine.
func (b *bug) runUnplanted(t *testing.T, dir string) (timeout time.Duration) {
	began := time.Now()
	out, err := b.runTests(t, dir, "", 20*time.Minute) // a test may compile a module with empty caches
	if err != nil {
		t.Fatalf("the tests fail while no bug is turned on. An error of the compiler may come from any entry "+
			"for that file.\n%s", out)
	}
	return max(2*time.Minute, 2*time.Since(began))
}

// plant runs the bug's tests in a copy of the repository, and wants them to fail. Text is the original of the bug's file.
func (b *bug) plant(t *testing.T, dir, text string, timeout time.Duration) {
	if !b.isSwitched {
		file := filepath.Join(dir, b.file)
		defer writeCode(t, file, readText(t, file))
		writeCode(t, file, b.plantedIn(text))
	}
	out, err := b.runTests(t, dir, b.id, timeout)
	line, needs := failureIn(out)
	switch {
	case err == nil:
		t.Fatalf("no test of %s notices the bug:\n%s", b.where, out)
	case line == "" || strings.Contains(out, " failed]"):
		t.Fatalf("%v\n%s", err, out)
	case needs != "" && !b.has(needs):
		t.Fatalf("no check has failed, but the test %s. If that is what the bug does, write %q before its package in "+
			"testdata/bugs.txt. Otherwise, give the test a check that notices the bug.\n%s", needs, needs, out)
	}
	t.Logf("noticed by %s", line)
}

// arguments returns those with which the go command runs the bug's tests.
func (b *bug) arguments() []string {
	args := []string{"test", "-count=1", "-failfast", "-vet=off"}
	binary := "plain.test"
	if b.has(onMachines) { // cmd/replay would compile the planted simulator a second time
		args = append([]string{"run", "./cmd/tool/replay"}, args...)
		binary = "machines.test"
	}
	where := strings.Fields(b.where)
	switch {
	case b.isSwitched: // a binary that is kept is not linked again
		args = append(args, "-o="+filepath.Join(".binaries", where[0], binary))
	case !b.has(onMachines): // on machines, -N would compile the standard library again
		args = append(args, "-gcflags=driftlock/...=-N -l -dwarf=false")
	}
	return append(args, where...)
}

// runTests returns the output of the tests that must notice the bug. It turns on the switch with an ID, if there is one.
func (b *bug) runTests(t *testing.T, dir, id string, timeout time.Duration) (string, error) {
	args := b.arguments()
	cmd := exec.CommandContext(t.Context(), "go", append(args, "-timeout="+timeout.String())...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "DRIFTLOCK_LONG=", "DRIFTLOCK_THOROUGH=1", bugVariable+"="+id)
	if b.isLong {
		cmd.Env = append(cmd.Env, "DRIFTLOCK_LONG=1")
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// readBugs reads testdata/bugs.txt. Each paragraph has a description, a package with any flags
// for its tests, and a change.
func readBugs(t *testing.T) (bugs []*bug) {
	text, err := os.ReadFile("testdata/bugs.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, paragraph := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		lines := strings.Split(paragraph, "\n")
		b := &bug{id: fmt.Sprint(len(bugs) + 1), what: lines[0]}
		words := strings.Fields(lines[1])
		for len(words) > 0 && slices.Contains([]mark{onMachines, crashes, hangs, rebuilt}, mark(words[0])) {
			b.marks = append(b.marks, mark(words[0]))
			words = words[1:]
		}
		b.where = strings.Join(words, " ")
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
