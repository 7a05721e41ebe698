package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const privateStateHeading = "Private state of Go and dependencies"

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
	listed := placesListed(t, "CONTRIBUTING.md", privateStateHeading)
	missing := slices.Clone(listed)
	for _, file := range goFiles(t) {
		isListed := false
		for name := range declarations(t, file) {
			declared := place{name, path.Dir(file)}
			isListed = isListed || slices.Contains(listed, declared)
			missing = slices.DeleteFunc(missing, func(p place) bool { return p == declared })
		}
		if use := unsafeUse(t, readText(t, file)); use != "" && !isListed {
			t.Errorf("%s uses %s. Do without, or list the function and its guard under %q in CONTRIBUTING.md",
				file, use, privateStateHeading)
		}
	}
	for _, p := range missing {
		t.Errorf("CONTRIBUTING.md lists %v, which does not exist", p)
	}
}

func TestGuardsOfPrivateStateExist(t *testing.T) {
	missing := regexp.MustCompile(`\bTest\w+`).FindAllString(sectionOf(t, "CONTRIBUTING.md", privateStateHeading), -1)
	if len(missing) == 0 {
		t.Fatal("CONTRIBUTING.md names no guard")
	}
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
