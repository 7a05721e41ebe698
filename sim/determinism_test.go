package sim_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// The same scenario has the same history on every machine only if nothing else decides what
// happens. So code that runs in a simulation
//
//   - imports no package that depends on time, chance or the machine,
//   - starts no goroutine and uses no channel,
//   - does not range over a map, whose order is random,
//   - computes no float, whose last bit may differ between processors.
//
// An exception needs a comment that gives the reason, and begins with one of these:
//
//	Deterministic: the order does not show.
//	Not simulated: a simulated client has its own transport.
//
// The comment is on the same line, above the function, or above the package clause of the file.

// simulated lists the packages that run in a simulation. What they import of this module is checked too.
var simulated = []string{
	"clock", "redlock", "sim/network", "sim/node", "sim/scenario",
	"sim/internal/base/prng", "sim/internal/base/spell", "sim/internal/history",
	"sim/internal/run/buggylock", "sim/internal/run/cluster", "sim/internal/run/machine",
	"sim/internal/run/queue", "sim/internal/run/rules",
	"sim/internal/driver/runner", "sim/internal/invariants", "sim/internal/generate/space",
}

// harmless lists the packages that they may import, besides each other.
var harmless = strings.Fields(`
	bytes cmp context encoding encoding/binary encoding/hex encoding/json errors fmt hash/fnv hash/maphash io iter maps math math/big
	math/bits reflect slices sort strconv strings sync sync/atomic time unicode unicode/utf8
	container/heap container/list crypto/sha256 regexp
	encoding/json/v2 encoding/json/jsontext github.com/jonboulle/clockwork`)

// realTime lists the functions of package time that use the machine's clock.
var realTime = strings.Fields("After AfterFunc NewTicker NewTimer Now Since Sleep Tick Until")

// isExcuse reports whether a comment gives the reason for an exception.
func isExcuse(comment string) bool {
	return strings.Contains(comment, "Deterministic: ") || strings.Contains(comment, "Not simulated: ")
}

func TestSimulatedCodeIsDeterministic(t *testing.T) {
	testkit.Thorough(t)
	for _, breach := range breaches(t, simulated) {
		t.Error(breach)
	}
}

// TestBreachesAreFound: each line of testdata/nondeterministic with a comment "want" breaks a
// rule.
func TestBreachesAreFound(t *testing.T) {
	file := filepath.Join("testdata", "nondeterministic", "planted.go")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	found := breaches(t, []string{"sim/testdata/nondeterministic"})
	want := 0
	for i, line := range strings.Split(string(text), "\n") {
		_, rule, ok := strings.Cut(line, "// want ")
		if !ok {
			continue
		}
		want++
		if !slices.ContainsFunc(found, func(b breach) bool { return b.at.Line == i+1 && strings.Contains(b.what, rule) }) {
			t.Errorf("%s:%d: %s is not found", file, i+1, rule)
		}
	}
	if len(found) != want {
		t.Errorf("%d breaches, want %d: %v", len(found), want, found)
	}
}

// A breach is a line of code that breaks a rule.
type breach struct {
	at   token.Position
	what string
}

func (b breach) String() string { return b.at.String() + ": " + b.what }

// breaches returns the breaches in some packages of this module.
func breaches(t *testing.T, dirs []string) (found []breach) {
	t.Helper()
	typeCheck(t, dirs, func(_ string, files *token.FileSet, f *ast.File, info *types.Info) (imports []string) {
		for _, b := range inspect(files, f, info) {
			if dir, ours := strings.CutPrefix(b.what, "imports driftlock/"); ours {
				imports = append(imports, dir)
			} else {
				found = append(found, b)
			}
		}
		return imports
	})
	return found
}

// A visitor is given a file of the package in dir. It returns the packages among its imports that are to be visited too.
type visitor func(dir string, files *token.FileSet, f *ast.File, info *types.Info) (dirs []string)

// typeCheck visits each file of some packages of this module.
func typeCheck(t *testing.T, dirs []string, visit visitor) {
	t.Helper()
	type listed struct {
		ImportPath, Dir, Export string
		GoFiles                 []string
	}
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles"}
	for _, dir := range dirs {
		args = append(args, "driftlock/"+dir)
	}
	out, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatalf("go %v: %v", args, err)
	}
	packages := map[string]listed{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listed
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages[p.ImportPath] = p
	}
	files := token.NewFileSet()
	compiled := importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) })
	dirs = slices.Clone(dirs)
	for i := 0; i < len(dirs); i++ {
		p := packages["driftlock/"+dirs[i]]
		var syntax []*ast.File
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			syntax = append(syntax, f)
		}
		info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
		if _, err := (&types.Config{Importer: compiled}).Check(p.ImportPath, files, syntax, info); err != nil {
			t.Fatal(err)
		}
		for _, f := range syntax {
			for _, dir := range visit(dirs[i], files, f, info) {
				if !slices.Contains(dirs, dir) {
					dirs = append(dirs, dir)
				}
			}
		}
	}
}

// inspect returns the breaches in a file.
func inspect(files *token.FileSet, f *ast.File, info *types.Info) (found []breach) {
	excused := map[int]bool{} // lines
	for _, group := range f.Comments {
		for _, c := range group.List {
			if isExcuse(c.Text) {
				if c.Pos() < f.Package {
					return nil
				}
				excused[files.Position(c.Pos()).Line] = true
			}
		}
	}
	report := func(n ast.Node, what string) {
		if at := files.Position(n.Pos()); !excused[at.Line] {
			found = append(found, breach{at, what})
		}
	}
	for _, i := range f.Imports {
		path := strings.Trim(i.Path.Value, `"`)
		if !slices.Contains(harmless, path) && !slices.Contains(simulated, strings.TrimPrefix(path, "driftlock/")) {
			report(i, "imports "+path)
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return n.Doc == nil || !isExcuse(n.Doc.Text())
		case *ast.GoStmt:
			report(n, "starts a goroutine")
		case *ast.SelectStmt, *ast.SendStmt:
			report(n, "uses a channel")
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				report(n, "uses a channel")
			}
		case *ast.RangeStmt:
			if _, ok := info.TypeOf(n.X).Underlying().(*types.Map); ok {
				report(n, "ranges over a map")
			}
		case *ast.BinaryExpr:
			if v := info.Types[n]; v.Value == nil && isFloat(v.Type) {
				report(n, "computes a float")
			}
		case *ast.Ident:
			if o, ok := info.Uses[n].(*types.Func); ok && o.Pkg() != nil && o.Pkg().Path() == "time" && o.Signature().Recv() == nil && slices.Contains(realTime, o.Name()) {
				report(n, "real time")
			}
		}
		return true
	})
	return found
}

func isFloat(t types.Type) bool {
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&types.IsFloat != 0
}
