package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestReadme follows README.md in an empty module beside this one. It installs the lock, builds
// its example, and runs the property test, which must find its bug. The tests of cmd/replay
// check what README.md shows of replay.
func TestReadme(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	yours := t.TempDir()
	sh := func(command string) (string, error) {
		cmd := exec.Command("sh", "-c", strings.ReplaceAll(command, "../driftlock", root))
		cmd.Dir, cmd.Env = yours, append(os.Environ(), "GOWORK=off")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	installs := regexp.MustCompile("(?m)^go mod edit .*$").FindAllString(string(text), -1)
	for _, command := range append([]string{"go mod init yours"}, installs...) {
		if out, err := sh(command); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	examples := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	if len(examples) != 2 || len(installs) != 2 {
		t.Fatalf("README.md has %d examples and %d commands to install, want 2 and 2", len(examples), len(installs))
	}
	for file, code := range map[string]string{
		"ship.go": `package yours
import ("context"; "time"; "driftlock/redlock"; "github.com/redis/go-redis/v9")
func run(ctx context.Context, shipped func(context.Context, string) bool, ship func(context.Context, string) error) error {
` + examples[1][1] + "return err\n}\n",
		"ship_test.go": `package yours
import ("testing"; "time"; "driftlock/sim"; "driftlock/sim/simtest")
` + examples[0][1],
	} {
		if err := os.WriteFile(filepath.Join(yours, file), []byte(code), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := sh("go test . -rapid.seed=1"); err == nil || !strings.Contains(out, "wrote to warehouse") {
		t.Errorf("the test finds no bug: %v\n%s", err, out)
	}
}
