package main

import (
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/internal/testkit/recorded"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestGolden runs the real compiler through the wrapper. A file testdata/NAME.txt has packages, each of which may import
// those before it, and NAME.golden has the source that the wrapper adds to them.
func TestGolden(t *testing.T) {
	standard := importsOf(t, "embed", "errors", "fmt", "io", "os", "runtime", "strings", "sync/atomic", "unicode/utf8")
	sources, _ := filepath.Glob("testdata/*.txt") // the pattern is valid
	if len(sources) == 0 {
		t.Fatal("no sources")
	}
	for _, source := range sources {
		t.Run(filepath.Base(source), func(t *testing.T) {
			got, golden := compileAll(t, source, standard), strings.TrimSuffix(source, "txt")+"golden"
			recorded.File(t, golden, got)
		})
	}
}

// importsOf returns the compiler's configuration for some standard packages, as if the wrapper had compiled them.
func importsOf(t *testing.T, paths ...string) (importCfg string) {
	exports, err := exec.Command("go", append([]string{"list", "-export", "-f", "{{.Export}}"}, paths...)...).Output()
	must(t, err)
	for i, file := range strings.Split(strings.TrimSpace(string(exports)), "\n") {
		if exportDataIsPrivate { // the file has only types
			data, err := os.ReadFile(file)
			must(t, err)
			file = filepath.Join(t.TempDir(), "out.a")
			must(t, exec.Command("go", "build", "-o", file, paths[i]).Run())
			must(t, appendTypes(file, data))
		}
		importCfg += fmt.Sprintf("packagefile %s=%s\n", paths[i], file)
	}
	return importCfg
}

// compileAll returns what is added to the packages of a source, in which a line "-- PACKAGE/FILE --" begins a file.
func compileAll(t *testing.T, source, importCfg string) string {
	text, err := os.ReadFile(source)
	must(t, err)
	root := t.TempDir()
	var packages []string
	for _, part := range strings.Split("\n"+string(text), "\n-- ")[1:] {
		name, content, _ := strings.Cut(part, " --\n")
		dir := filepath.Join(root, filepath.Dir(name))
		if os.Mkdir(dir, 0o777) == nil {
			packages = append(packages, dir)
		}
		must(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o666))
	}
	var added strings.Builder
	for _, dir := range packages {
		path, archive := "example.com/"+filepath.Base(dir), filepath.Join(dir, "out.a")
		compile(t, dir, path, archive, importCfg)
		importCfg += fmt.Sprintf("packagefile %s=%s\n", path, archive)
		files, _ := filepath.Glob(filepath.Join(dir, "_driftlock_*.go"))
		for _, file := range files {
			content, err := os.ReadFile(file)
			must(t, err)
			fmt.Fprintf(&added, "-- %s --\n%s", file, content)
		}
	}
	return strings.ReplaceAll(filepath.ToSlash(added.String()), filepath.ToSlash(root)+"/", "")
}

// compile calls the wrapper as the go command does. Any package can embed a file "data".
func compile(t *testing.T, dir, path, archive, importCfg string) {
	write := func(name, text string) string {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
		return filepath.Join(dir, name)
	}
	embedCfg := fmt.Sprintf(`{"Patterns": {"data": ["data"]}, "Files": {"data": %q}}`, write("data", "embedded"))
	args := []string{
		"-o", archive, "-p", path, "-lang=go1.27", "-pack",
		"-importcfg", write("importcfg", importCfg), "-embedcfg", write("embedcfg", embedCfg),
	}
	if assembly, _ := filepath.Glob(filepath.Join(dir, "*.s")); len(assembly) > 0 {
		args = append(args, "-symabis", write("symabis", ""))
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	must(t, wrap(filepath.Join(build.ToolDir, "compile"), append(args, files...)))
}

// The vet of this test does not exist, so the wrapper succeeds only if it skips the package.
func TestVetSkipsOnlyImportedStandardPackages(t *testing.T) {
	for name, c := range map[string]struct {
		flags                 []string
		more                  string
		isImported, isSkipped bool
	}{
		"an imported standard package": {standardVetFlags, `, "PackageFile": {}`, true, true},
		"one whose types vet needs":    {standardVetFlags, "", true, false},
		"a tested standard package":    {standardVetFlags, `, "PackageFile": {}`, false, false},
		"a library":                    {[]string{"-atomic", "-printf"}, `, "PackageFile": {}`, true, false},
	} {
		dir := t.TempDir()
		config := filepath.Join(dir, "vet.cfg")
		text := fmt.Appendf(nil, `{"VetxOnly": %t, "VetxOutput": %q%s}`, c.isImported, filepath.Join(dir, "vet.out"), c.more)
		must(t, os.WriteFile(config, text, 0o666))
		err := wrap(filepath.Join(dir, "vet"), append(c.flags, config))
		if isSkipped := err == nil; isSkipped != c.isSkipped {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}
