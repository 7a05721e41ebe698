package stored

import (
	"bytes"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

const repository = "../../.."

// scratch holds the binaries. The tests don't run in parallel.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "driftlock-stored"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// built returns the path of a binary, which build writes when it is first needed.
func built(name string, build func(binary string)) string {
	binary := filepath.Join(scratch, name)
	if _, err := os.Stat(binary); err != nil {
		build(binary)
	}
	return binary
}

// replay returns the path of today's replay command.
func replay(t *testing.T) string {
	return built("replay", func(binary string) {
		succeed(t, repository, "go", "build", "-ldflags=-w", "-o", binary, "./cmd/replay")
	})
}

// An outcome is what a program printed, and its exit status.
type outcome struct {
	stdout, stderr string
	status         int
}

func run(t *testing.T, dir, program string, args ...string) outcome {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return outcome{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// succeed runs a program that must exit with status 0, and returns its output.
func succeed(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	got := run(t, dir, program, args...)
	if got.status != 0 {
		t.Fatalf("%s %q: exit status %d\n%s%s", filepath.Base(program), args, got.status, got.stdout, got.stderr)
	}
	return got.stdout
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// glob returns the files that match a pattern, of which there must be some.
func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, err)
	return string(text)
}
