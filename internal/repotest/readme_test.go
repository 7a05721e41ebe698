package repotest

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestReadme follows README.md in an empty module. It installs the lock, builds its example, and runs the
// property test, which must find its bug. To use the build cache, it takes this folder for the repository;
// TestInstall takes a commit. The tests of cmd/replay check what README.md shows of replay.
func TestReadme(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	yours := machine{t, t.TempDir(), []string{"GOWORK=off", "DRIFTLOCK=" + root}}
	yours.run("go mod init yours", 0)
	yours.run(strings.ReplaceAll(strings.Join(installCommands(t), "\n"), "@$COMMIT", ""), 0)
	writeExamples(t, yours.dir)
	yours.run("go test . -rapid.seed=1", 1, "wrote to warehouse")
}
