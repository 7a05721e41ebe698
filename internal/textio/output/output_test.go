package output

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var kinds = map[string]Kind{
	"run.html": RunPage, "play.html": PlayPage, "sweep.html": SweepPage, "sweep.csv": SweepCSV, "sweep.json": SweepJSON,
	"play.wasm": PlayProgram, "wasm_exec.js": PlayRuntime,
}

// The files in testdata are the beginnings of what the releases wrote, without style sheets.
func TestReleasedOutputIsOfItsKindOnly(t *testing.T) {
	files, _ := filepath.Glob("testdata/*")
	if len(files) == 0 {
		t.Fatal("no files")
	}
	for _, file := range files {
		for name, kind := range kinds {
			if err := kind.Check(file); (err == nil) != strings.HasSuffix(file, "-"+name) {
				t.Errorf("%s over %s: %v", kind.Name, file, err)
			}
		}
	}
}

func TestForeignFilesStay(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mine")
	for _, text := range []string{
		"my site", "<!doctype html><title>Our notes · Driftlock</title>", `{"command":"make","axes":[1]}`,
		"job,status,runs,owner\n", "\x00asm of another program", "globalThis.Go = class {}",
	} {
		create(t, file, text)
		for _, kind := range kinds {
			err := kind.Write(file, []byte("ours"))
			if left, _ := os.ReadFile(file); err == nil || string(left) != text {
				t.Fatalf("%s replaced %q: %v", kind.Name, text, err)
			}
		}
	}
}

func TestProgramIsOursBesideItsPage(t *testing.T) {
	dir := t.TempDir()
	page, _ := os.ReadFile("testdata/e6fc82c-play.html")
	create(t, dir+"/index.html", string(page))
	for text, ours := range map[string]bool{"\x00asm": true, "notes": false} {
		create(t, dir+"/play.wasm", text)
		if err := PlayProgram.Check(dir + "/play.wasm"); (err == nil) != ours {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestNothingToLose(t *testing.T) {
	dir := t.TempDir()
	create(t, dir+"/empty", "")
	for file, written := range map[string]bool{dir + "/empty": true, dir + "/new/file": true, os.DevNull: true, dir: false} {
		if err := RunPage.Write(file, []byte("ours")); (err == nil) != written {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func create(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}
