package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"iter"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The tables in the docs name code as "`attempt` and `watch.end` in `redlock`": functions, methods, types or variables,
// and their package. They name no file, so code can move within its package.

// A place is a declaration, such as "watch.end", in a package. The tables of the lock give only the last part of its path.
type place struct{ name, pkg string }

func (p place) String() string { return "`" + p.name + "` in `" + p.pkg + "`" }

var (
	namesInPackage = regexp.MustCompile("((?:`[\\w.]+`(?:, | and )?)+) in `([\\w/]+)`")
	quotedName     = regexp.MustCompile("`([\\w.]+)`")
)

// sectionOf returns the text of a page below a heading, up to the next one.
func sectionOf(t *testing.T, page, heading string) string {
	_, section, _ := strings.Cut(readText(t, page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	return section
}

// placesListed returns the places that a section of a page names.
func placesListed(t *testing.T, page, heading string) (places []place) {
	for _, list := range namesInPackage.FindAllStringSubmatch(sectionOf(t, page, heading), -1) {
		for _, name := range quotedName.FindAllStringSubmatch(list[1], -1) {
			places = append(places, place{name[1], list[2]})
		}
	}
	if len(places) == 0 {
		t.Fatalf("%s names no code under the heading %q", page, heading)
	}
	return places
}

// declarations yields the top-level declarations of a Go file by their names. That of a method begins with its type.
func declarations(t *testing.T, file string) iter.Seq2[string, ast.Node] {
	tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]ast.Node{}
	ast.Inspect(tree, func(node ast.Node) bool {
		switch declared := node.(type) {
		case *ast.FuncDecl:
			found[receiverOf(declared)+declared.Name.Name] = declared
		case *ast.ValueSpec:
			found[declared.Names[0].Name] = declared
		case *ast.TypeSpec:
			found[declared.Name.Name] = declared
		default:
			return true
		}
		return false
	})
	return maps.All(found)
}

// receiverOf returns the type of a method and a dot, or "" for a function.
func receiverOf(function *ast.FuncDecl) string {
	if function.Recv == nil {
		return ""
	}
	name, _, _ := strings.Cut(types.ExprString(function.Recv.List[0].Type), "[") // without type parameters
	return strings.TrimPrefix(name, "*") + "."
}

// placesInLock returns the declarations of the lock and its clock that satisfy a condition.
func placesInLock(t *testing.T, wanted func(ast.Node) bool) (places []place) {
	for _, file := range goFiles(t) {
		isLock := within("driftlock/"+file, "redlock", "clock", "internal/lock")
		if !isLock || strings.HasSuffix(file, "_test.go") {
			continue
		}
		for name, code := range declarations(t, file) {
			if wanted(code) {
				places = append(places, place{name, path.Base(path.Dir(file))})
			}
		}
	}
	return places
}

func TestListForAuditors(t *testing.T) {
	declared := placesInLock(t, func(ast.Node) bool { return true })
	for _, p := range placesListed(t, "docs/dev/lock-rules.md", "What an auditor reads") {
		if !slices.Contains(declared, p) {
			t.Errorf("docs/dev/lock-rules.md lists %v, which does not exist", p)
		}
	}
}

// TestDesignListsWhereTheLockDiffers: code that runs only in production is code that the simulator does not test. So
// docs/dev/design.md names each function of the lock or its clock that can tell a simulation, with the reason.
func TestDesignListsWhereTheLockDiffers(t *testing.T) {
	listed := placesListed(t, "docs/dev/design.md", "Where the lock differs in a simulation")
	found := placesInLock(t, tellsASimulation)
	for _, p := range found {
		if !slices.Contains(listed, p) {
			t.Errorf("%v can tell that it is simulated. Make it do the same as in production, or give the reason in docs/dev/design.md", p)
		}
	}
	for _, p := range listed {
		if !slices.Contains(found, p) {
			t.Errorf("docs/dev/design.md lists %v, which no longer tells a simulation", p)
		}
	}
}

// tellers are the names by which code can tell a simulation, or a test.
var tellers = []string{"simhook", "bubbled", "InRealTime", "FakeClock", "Testing"}

// tellsASimulation reports whether a function or variable uses one of tellers.
func tellsASimulation(code ast.Node) bool {
	switch declared := code.(type) {
	case *ast.TypeSpec:
		return false
	case *ast.FuncDecl:
		if declared.Body == nil {
			return false
		}
		code = declared.Body
	}
	for node := range ast.Preorder(code) {
		if name, ok := node.(*ast.Ident); ok && slices.Contains(tellers, name.Name) {
			return true
		}
	}
	return false
}
