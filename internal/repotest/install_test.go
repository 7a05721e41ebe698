package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestInstallFromGit runs the commands of the README's section Install against a git repository with
// the files of this tree. Then it uses the library, and the installed tool without its source.
func TestInstallFromGit(t *testing.T) {
	if os.Getenv("DRIFTLOCK_LONG") == "" {
		t.Skip("compiles the module again: set DRIFTLOCK_LONG=1")
	}
	t.Parallel()
	top := t.TempDir()
	origin, bin := filepath.Join(top, "origin.git"), filepath.Join(top, "bin")
	env := append(os.Environ(), "GOWORK=off", "GOBIN="+bin, "PATH="+bin+":"+os.Getenv("PATH"),
		"ORIGIN="+origin, "DRIFTLOCK_GIT=file://"+origin, "GIT_CONFIG_GLOBAL="+os.DevNull)
	sh := func(dir, script string, status int, want string) {
		t.Helper()
		if err := os.MkdirAll(dir, 0o777); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v, want status %d and %q\n%s", script, err, status, want, out)
		}
	}
	sh(".", `export GIT_DIR="$ORIGIN" GIT_INDEX_FILE="$ORIGIN/index"
		git init -q --bare
		git --work-tree=. add .
		git --work-tree=. -c user.name=test -c user.email=test@example.invalid commit -qm snapshot`, 0, "")

	yours := filepath.Join(top, "src", "yours")
	sh(yours, "go mod init yours", 0, "")
	for _, command := range installCommands(t) {
		sh(yours, command, 0, "")
	}
	if err := os.WriteFile(filepath.Join(yours, "lock_test.go"), []byte(installedProgram), 0o666); err != nil {
		t.Fatal(err)
	}
	sh(yours, "go test -v -rapid.checks=20 -rapid.seed=1", 0, "--- PASS: TestLock")

	if err := os.RemoveAll(filepath.Join(top, "src")); err != nil {
		t.Fatal(err)
	}
	empty := filepath.Join(top, "empty")
	sh(empty, "command -v replay", 0, bin)
	sh(empty, "replay search", 1, "replay run driftlock-")
	sh(empty, "replay run driftlock-*.json --html run.html", 1, "run.html")
	sh(empty, "replay run chrony-slew --set lock.factor=10%", 0, "c1")
	sh(empty, "replay tune", 0, "redlock.WithClockDriftFactor(")
}

const installedProgram = `package yours

import (
	"context"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestLock(t *testing.T) {
	simtest.Check(t, sim.DriftCovered(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "k", 10*time.Second, func(context.Context, redlock.Token) error {
			return p.Sleep(time.Second)
		})
	})
}
`

// installCommands returns the lines of each code block in the README that installs something.
func installCommands(t *testing.T) (commands []string) {
	t.Helper()
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```\\w*\n(.*?)\n```").FindAllStringSubmatch(string(readme), -1) {
		if strings.Contains(block[1], "go mod edit") {
			commands = append(commands, strings.Split(block[1], "\n")...)
		}
	}
	if commands == nil || !strings.Contains(commands[0], "$DRIFTLOCK_GIT") {
		t.Fatalf("README.md does not install from the git URL in $DRIFTLOCK_GIT: %q", commands)
	}
	return commands
}
