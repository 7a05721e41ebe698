package job

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"driftlock/internal/textio/output"
)

// inFolder runs a test in a folder with one file, as a user for whom their modes count.
func inFolder(t *testing.T, folderMode os.FileMode, name string, mode os.FileMode, test func(folder string)) {
	folder := t.TempDir()
	file := filepath.Join(folder, name)
	if err := os.WriteFile(file, nil, mode); err != nil {
		t.Fatal(err)
	}
	os.Chmod(file, mode)
	os.Chmod(folder, folderMode)
	os.Chmod(filepath.Dir(folder), 0o755)
	defer os.Chmod(folder, 0o755)

	const nobody = 65534
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	syscall.Setfsuid(nobody) // it changes only this thread, and only for root
	defer syscall.Setfsuid(os.Geteuid())
	if _, err := os.Stat(file); err != nil {
		t.Skipf("another user cannot reach the temporary folder: %v", err)
	}
	test(folder)
}

func TestClaimTakesOverTheLockOfAnotherUser(t *testing.T) {
	inFolder(t, 0o777, ".k.jsonl.lock", 0o444, func(folder string) {
		file := filepath.Join(folder, "k.jsonl")
		release, err := Claim(file)
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		if _, err := Claim(file); err == nil {
			t.Error("the record was claimed twice")
		}
	})
}

func TestWritableFileInAReadOnlyFolder(t *testing.T) {
	inFolder(t, 0o555, "page.html", 0o666, func(folder string) {
		file := filepath.Join(folder, "page.html")
		err := output.WriteFile(file, []byte("new"))
		if text, _ := os.ReadFile(file); err != nil || string(text) != "new" {
			t.Errorf("the file has %q, with the error %v", text, err)
		}
		if output.WriteFile(filepath.Join(folder, "other.html"), nil) == nil {
			t.Error("a new file was written")
		}
	})
}
