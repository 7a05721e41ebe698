package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// privateState returns the names in backquotes that match a pattern, from that section of CONTRIBUTING.md.
func privateState(t *testing.T, pattern string) (names []string) {
	_, section, _ := strings.Cut(readText(t, "CONTRIBUTING.md"), "## Private state of Go and dependencies\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, match := range regexp.MustCompile("`("+pattern+")`").FindAllStringSubmatch(section, -1) {
		names = append(names, match[1])
	}
	if len(names) == 0 {
		t.Fatalf("the section on private state in CONTRIBUTING.md has no name like %s", pattern)
	}
	return names
}

// goFiles returns the Go files of all modules, with their tests.
func goFiles(t *testing.T) (files []string) {
	err := filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		if base := filepath.Base(name); base == "testdata" || base == "node_modules" {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, ".go") {
			files = append(files, filepath.ToSlash(name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestUnsafeCodeIsListed(t *testing.T) {
	listed := privateState(t, `[\w/]+\.go`)
	for _, file := range goFiles(t) {
		if use := unsafeUse(t, readText(t, file)); use != "" && !slices.Contains(listed, file) {
			t.Errorf("%s uses %s. Do without, or list the file and its guard under "+
				`"Private state of Go and dependencies" in CONTRIBUTING.md`, file, use)
		}
	}
	for _, file := range listed {
		if _, err := os.Stat(file); err != nil {
			t.Errorf("CONTRIBUTING.md lists a file that is gone: %v", err)
		}
	}
}

func TestGuardsOfPrivateStateExist(t *testing.T) {
	missing := privateState(t, `Test\w+`)
	for _, file := range goFiles(t) {
		text := readText(t, file)
		missing = slices.DeleteFunc(missing, func(test string) bool { return strings.Contains(text, "func "+test+"(") })
	}
	if len(missing) > 0 {
		t.Errorf("CONTRIBUTING.md names guards that do not exist: %v", missing)
	}
}

func TestUnsafeUsesAreFound(t *testing.T) {
	for code, want := range map[string]string{
		`import _ "unsafe"`:                       "unsafe",
		`import r "reflect"; var f = r.NewAt`:     "NewAt",
		`var p = (*int)(v.UnsafePointer())`:       "UnsafePointer",
		`var kind = reflect.UnsafePointer`:        "",
		`var word = "unsafe" // no reflect.NewAt`: "",
	} {
		if got := unsafeUse(t, "package p; "+code); got != want {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}

// unsafeUse returns a name by which a Go file gets around the type system, or "". The method UnsafePointer counts too,
// because its result converts to any pointer without an import of package unsafe.
func unsafeUse(t *testing.T, code string) string {
	tree, err := parser.ParseFile(token.NewFileSet(), "", code, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(tree) {
		switch node := node.(type) {
		case *ast.ImportSpec:
			if path, _ := strconv.Unquote(node.Path.Value); path == "unsafe" {
				return path
			}
		case *ast.Ident:
			if node.Name == "NewAt" {
				return node.Name
			}
		case *ast.CallExpr:
			if method, ok := node.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "UnsafePointer" {
				return method.Sel.Name
			}
		}
	}
	return ""
}
