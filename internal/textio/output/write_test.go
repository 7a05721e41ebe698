package output

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func mustHave(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s has %q (%v), want %q", file, got, err, want)
	}
}

func TestWriteReplacesAllFilesOrNone(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := WriteFile("a", []byte("old")); err != nil {
		t.Fatal(err)
	}
	if err := Write(File{"a", []byte("new")}, File{"a/b", nil}); err == nil {
		t.Error("a file was written below another")
	}
	mustHave(t, "a", "old")
	if files, _ := filepath.Glob("*"); len(files) != 1 {
		t.Errorf("the folder has %q", files)
	}
}

func TestWriteKeepsLinksAndModes(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Symlink("target", "link"); err != nil {
		t.Skip(err)
	}
	for _, text := range []string{"created", "replaced"} {
		if err := WriteFile("link", []byte(text)); err != nil {
			t.Fatal(err)
		}
		mustHave(t, "target", text)
		if info, _ := os.Stat("target"); text == "replaced" && info.Mode().Perm() != 0o600 {
			t.Errorf("a private file now has the mode %v", info.Mode())
		}
		os.Chmod("target", 0o600)
	}
	os.Chmod("target", 0o666) // more than the usual umask allows
	if err := WriteFile("link", nil); err != nil {
		t.Fatal(err)
	}
	if info, _ := os.Stat("target"); info.Mode().Perm() != 0o666 {
		t.Errorf("a shared file now has the mode %v", info.Mode())
	}
	os.Chmod("target", 0o400)
	if err := WriteFile("link", nil); err == nil {
		t.Error("a read-only file was replaced")
	}
}

func TestWritersOfNewFilesLoseNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	const texts = 8
	var writers sync.WaitGroup
	for i := range 4 * texts {
		writers.Go(func() {
			text := fmt.Sprint("text ", i%texts)
			file, _, err := WriteNew(func(n int) string { return fmt.Sprint(n) }, []byte(text))
			if err != nil {
				t.Error(err)
			}
			mustHave(t, file, text)
		})
	}
	writers.Wait()
	if files, _ := filepath.Glob("*"); len(files) != texts {
		t.Errorf("%d texts are in the files %q", texts, files)
	}
}
