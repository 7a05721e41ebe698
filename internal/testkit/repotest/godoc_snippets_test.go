package repotest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A snippet is code that a reader may paste from godoc: an Example, or a code block of a comment that has a test function.
type snippet struct {
	from    string       // the import path of the package that shows it
	name    string       // of the Example, or of the block's first test
	source  string       // a whole Go file, of package pasted
	example *doc.Example // nil for a code block
	tests   []string     // the test functions of a code block
}

// A listedPackage is a part of what "go list -json" prints.
type listedPackage struct {
	ImportPath, Name, Dir              string
	GoFiles, TestGoFiles, XTestGoFiles []string
}

// importable returns the packages that match the patterns, and that another module can import.
func importable(t *testing.T, patterns string) (packages []listedPackage) {
	t.Helper()
	out := machine{t, ".", nil}.run("go list -json=ImportPath,Name,Dir,GoFiles,TestGoFiles,XTestGoFiles "+patterns, 0)
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		elements := strings.Split(p.ImportPath, "/")
		isHidden := slices.Contains(elements, "internal") || slices.Contains(elements, "vendor")
		if p.Name != "main" && !isHidden {
			packages = append(packages, p)
		}
	}
	return packages
}

// godocSnippets returns the snippets of all public packages.
func godocSnippets(t *testing.T) (snippets []snippet) {
	t.Helper()
	public := importable(t, "./...")
	dependencies := importable(t, "std pgregory.net/rapid github.com/jonboulle/clockwork github.com/redis/go-redis/v9")
	paths := pathsByName(slices.Concat(dependencies, public))
	for _, p := range public {
		for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			filename := filepath.Join(p.Dir, name)
			files := token.NewFileSet()
			file, err := parser.ParseFile(files, filename, readText(t, filename), parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			var found []snippet
			if strings.HasSuffix(name, "_test.go") {
				found, err = examplesOf(files, file)
			} else {
				found, err = testsInComments(file, paths)
			}
			if err != nil {
				t.Errorf("%s: %v", filename, err)
			}
			for _, s := range found {
				s.from = p.ImportPath
				snippets = append(snippets, s)
			}
		}
	}
	return snippets
}

// pathsByName returns the import path for each package name. Of two packages with one name it takes the shorter path.
func pathsByName(packages []listedPackage) map[string]string {
	paths := map[string]string{}
	for _, p := range packages {
		if other, isTaken := paths[p.Name]; !isTaken || len(p.ImportPath) < len(other) {
			paths[p.Name] = p.ImportPath
		}
	}
	return paths
}

// examplesOf returns the Examples of a file as the programs that pkg.go.dev shows, with main renamed to Main.
func examplesOf(files *token.FileSet, file *ast.File) (snippets []snippet, err error) {
	for _, example := range doc.Examples(file) {
		name := "Example" + example.Name
		if example.Play == nil {
			return nil, fmt.Errorf("%s uses a name from another file, or is not in a package whose name ends in _test", name)
		}
		_, isWholeFile := example.Code.(*ast.File)
		for _, decl := range example.Play.Decls {
			function, isFunction := decl.(*ast.FuncDecl)
			general, _ := decl.(*ast.GenDecl)
			switch {
			case isFunction && function.Name.Name == "main":
				function.Name = ast.NewIdent("Main")
			case !isFunction && general.Tok == token.IMPORT:
			case !isWholeFile:
				return nil, fmt.Errorf("%s uses a helper; inline it, or give the Example and the helper a file of their own", name)
			}
		}
		example.Play.Name = ast.NewIdent("pasted")
		var source bytes.Buffer
		if err := format.Node(&source, files, example.Play); err != nil {
			return nil, err
		}
		snippets = append(snippets, snippet{name: name, source: source.String(), example: example})
	}
	return snippets, nil
}

var shownTest = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)

// testsInComments returns the code blocks that have a test function, with the imports that goimports would add.
func testsInComments(file *ast.File, paths map[string]string) (snippets []snippet, err error) {
	for _, group := range file.Comments {
		for _, block := range new(comment.Parser).Parse(group.Text()).Content {
			code, isCode := block.(*comment.Code)
			if !isCode || !shownTest.MatchString(code.Text) {
				continue
			}
			var tests []string
			for _, match := range shownTest.FindAllStringSubmatch(code.Text, -1) {
				tests = append(tests, match[1])
			}
			imports, err := missingImports(code.Text, paths)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", tests[0], err)
			}
			source := "package pasted\n\n" + imports + "\n" + code.Text
			snippets = append(snippets, snippet{name: tests[0], source: source, tests: tests})
		}
	}
	return snippets, nil
}

// missingImports returns an import declaration for each package that the code uses without importing it.
func missingImports(code string, paths map[string]string) (string, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", "package pasted;"+code, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	// The code lacks its imports, so errors are expected. The check only tells which names the code declares itself.
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	lenient := types.Config{Error: func(error) {}}
	lenient.Check("pasted", files, []*ast.File{file}, info)

	missing := map[string]bool{}
	for node := range ast.Preorder(file) {
		selector, isSelector := node.(*ast.SelectorExpr)
		if !isSelector {
			continue
		}
		name, isName := selector.X.(*ast.Ident)
		if isName && info.Uses[name] == nil && paths[name.Name] != "" {
			missing[fmt.Sprintf("import %q\n", paths[name.Name])] = true
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(missing)), ""), nil
}

// dir returns a directory for the nth snippet, whose name tells in a compiler's error where the snippet is from.
func (s snippet) dir(n int) string { return path.Join(s.from, fmt.Sprintf("%s-%d", s.name, n)) }
