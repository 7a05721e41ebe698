package overlay

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/textio/cmdline"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func installed(t *testing.T) (toolchain, string) {
	tools, err := findToolchain("")
	must(t, err)
	version, err := tools.release()
	if err != nil {
		testkit.Skip(t, "tests of the overlay: "+err.Error())
	}
	return tools, version
}

func TestEditsKeepLineNumbers(t *testing.T) {
	tools, version := installed(t)
	files, err := generate(tools.GOROOT, version, func(int) string { return "true" })
	must(t, err)
	for name, text := range files {
		if strings.Contains(name, "/machine_") {
			continue
		}
		original, err := os.ReadFile(filepath.Join(tools.GOROOT, "src", name))
		must(t, err)
		if strings.Count(text, "\n") != strings.Count(string(original), "\n") {
			t.Errorf("the edits change the number of lines of %s", name)
		}
	}
}

func TestUnknownGoIsRefused(t *testing.T) {
	t.Setenv(cmdline.UntestedVariable, "0")
	for version, known := range map[string]bool{
		"go1.27.0": true, "go1.28rc1": true, "go1.27.5 X:nodwarf5": true,
		"go1.26.8": false, "go1.99.0": false, "go1.270": false, "devel +abc": false,
	} {
		_, err := toolchain{GOVERSION: version}.release()
		if (err == nil) != known || err != nil && !strings.Contains(err.Error(), version+". Set DRIFTLOCK_UNTESTED_GO=1") {
			t.Errorf("%s: %v", version, err)
		}
	}
	for _, text := range []string{"", "anchor anchor"} {
		if err := (sources{"a/b.go": text}).apply("", edit{"a/b.go", "anchor", "@"}); err == nil {
			t.Errorf("%q was edited", text)
		}
	}
}

func TestEachEditThatDoesNotFitIsNamed(t *testing.T) {
	_, err := generate(t.TempDir(), "go1.99", func(int) string { return "true" })
	for _, p := range purposes("go1.99") {
		if err == nil || !strings.Contains(err.Error(), p.reason) {
			t.Errorf("the error does not say %q", p.reason)
		}
	}
}

func TestCache(t *testing.T) {
	cache := t.TempDir()
	write := func(text string) string {
		file, err := sources{"a/b.go": text}.write(cache, "/go")
		must(t, err)
		return file
	}
	first := write("one")
	stored := filepath.Join(filepath.Dir(first), "a_b.go.txt")
	must(t, os.WriteFile(stored, []byte("damaged"), 0o666))
	if write("one") != first || write("two") == first {
		t.Error("the path does not follow the content")
	}
	if text, _ := os.ReadFile(stored); string(text) != "one" {
		t.Errorf("the cache holds %q", text)
	}
}

func TestDownloadedToolchain(t *testing.T) {
	cache, modules := t.TempDir(), t.TempDir()
	t.Setenv("DRIFTLOCK_CACHE", cache)
	tools := toolchain{GOROOT: filepath.Join(modules, "toolchain"), GOMODCACHE: modules}
	must(t, ensureFile(filepath.Join(tools.GOROOT, "bin", "go"), ""))
	build, err := tools.build(sources{"a/b.go": ""})
	must(t, err)
	if _, err := os.Stat(build.Go); err != nil || !strings.HasPrefix(build.Go, cache) {
		t.Errorf("the go command is %s: %v", build.Go, err)
	}
}

func TestGOFLAGS(t *testing.T) {
	t.Setenv("DRIFTLOCK_CACHE", filepath.Join(t.TempDir(), "with space"))
	tools := toolchain{GOROOT: "/go", GOMODCACHE: "/modules", GOFLAGS: "-tags=mine"}
	for range 2 { // the second time in the environment of the first
		build, err := tools.build(nil)
		must(t, err)
		tools.GOFLAGS = strings.TrimPrefix(build.Environment()[0], "GOFLAGS=")
		if want := `-tags=mine "` + build.Flags[0] + `"`; tools.GOFLAGS != want {
			t.Errorf("GOFLAGS is %s, want %s", tools.GOFLAGS, want)
		}
	}
	tools.GOFLAGS = "-overlay=mine.json"
	if _, err := tools.build(nil); !errors.Is(err, ErrOtherOverlay) {
		t.Errorf("with another overlay: %v", err)
	}
}
