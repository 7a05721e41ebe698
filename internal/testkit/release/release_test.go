package release

import (
	"archive/zip"
	"bytes"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"driftlock/internal/testkit/testservers"
)

// releases are the commits whose names, flags and JSON keys all still exist. Of the earlier 2636878, the kept
// programs and files are guarded; docs/upgrading.md says what has moved.
var releases = []string{
	"1258cc0", "e6fc82c", "c20d61c", "3d8ad19f", "295bd392", "9284850c", "0dfaf381", "9def6e02", "6b4fa8af", "cd67039c",
	"3a263ddb", "6ebe3d35", "cdc40b55", "59fd829a", "a6df39f3",
}

// A tree is the folder of one version of the repository.
type tree string

const current tree = "../../.."

// commit returns that of a release's tree.
func (tr tree) commit() string { return filepath.Base(string(tr)) }

// scratch holds binaries, and the trees that tests change. The tests don't run in parallel.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "driftlock-release"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// eachRelease runs a subtest with the tree of each release.
func eachRelease(t *testing.T, test func(t *testing.T, released tree)) {
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) { test(t, checkOut(t, commit)) })
	}
}

// checkOut returns the tree of a release, which tests must not change. It stays in the user's cache folder, because
// Go's build cache has the folder of a package in its key.
func checkOut(t *testing.T, commit string) tree {
	t.Helper()
	cache, err := os.UserCacheDir()
	check(t, err)
	return unpack(t, commit, filepath.Join(cache, "driftlock", "releases"))
}

// unpack puts the tree of a commit below a folder, unless it is there. Another process never sees a part of it.
func unpack(t *testing.T, commit, parent string) tree {
	t.Helper()
	dir := filepath.Join(parent, commit)
	if _, err := os.Stat(dir); err == nil {
		return tree(dir)
	}
	archive, err := exec.Command("git", "-C", string(current), "archive", "--format=zip", commit).Output()
	needCommit(t, commit, err)
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	check(t, err)
	check(t, os.MkdirAll(parent, 0o755))
	partial, err := os.MkdirTemp(parent, "new-")
	check(t, err)
	defer os.RemoveAll(partial)
	check(t, os.CopyFS(partial, files))
	if err := os.Rename(partial, dir); !os.IsExist(err) {
		check(t, err)
	}
	return tree(dir)
}

// needCommit ends a test if git has failed to read a commit.
func needCommit(t *testing.T, commit string, err error) {
	t.Helper()
	if err != nil {
		testservers.Need(t, "git", fmt.Errorf("git, with commit %s in its history: %w (%v)", commit, testservers.ErrMissing, err))
	}
}

var replayBinaries = map[tree]string{}

// replay returns the path of the tree's replay command, which it builds once.
func (tr tree) replay(t *testing.T) string {
	t.Helper()
	if replayBinaries[tr] == "" {
		binary := filepath.Join(scratch, fmt.Sprint("bin", len(replayBinaries)), "replay")
		succeed(t, string(tr), "go", "build", "-ldflags=-w", "-o", binary, "./cmd/replay")
		replayBinaries[tr] = binary
	}
	return replayBinaries[tr]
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
