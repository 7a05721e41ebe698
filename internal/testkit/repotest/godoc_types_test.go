package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// opaque lists the exported declarations that name an internal type, by the reason why users need not look into that type.
var opaque = map[string][]string{
	"the public package declares all of its methods": {"sim.Process", "sim.Resource", "sim.Space", "sim.Assumption"},
	"users only pass it on, compare it or print it":  {"sim.Option", "sim.Hash", "sim.EventKind", "redlock.Op", "redlock.Status"},
	"it is the type of that name in package redlock": {"node.Request", "node.Reply"},
	"its comment lists all of its fields":            {"redlock.Life"},
	"only Driftlock itself reads it": {
		"sim.Event.Key", "sim.Event.Owner", "sim.Event.Note", "redlock.Request.Extra",
		"scenario.Scenario.Inputs", "scenario.Scenario.RapidCase",
	},
}

// TestGodocShowsEachType: go doc can't show the fields or the methods of an internal type, so no exported declaration may
// name one.
func TestGodocShowsEachType(t *testing.T) {
	t.Parallel()
	found := map[string]string{}
	for _, p := range importable(t, "./...") {
		for _, name := range p.GoFiles {
			findInternalTypes(t, filepath.Join(p.Dir, name), found)
		}
	}
	for _, names := range opaque {
		for _, name := range names {
			if found[name] == "" {
				t.Errorf("%s names no internal type: take it off the list", name)
			}
			delete(found, name)
		}
	}
	for name, internal := range found {
		t.Errorf("%s names the internal type %s", name, internal)
	}
}

// findInternalTypes adds to found each exported declaration of a file that names an internal type, and that type.
func findInternalTypes(t *testing.T, name string, found map[string]string) {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	isInternal := map[string]bool{}
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		local := path.Base(imported)
		if spec.Name != nil {
			local = spec.Name.Name
		}
		isInternal[local] = strings.Contains(imported, "/internal/")
	}
	for declared, shown := range shownTypes(file) {
		for node := range ast.Preorder(shown) {
			if selector, is := node.(*ast.SelectorExpr); is && isInternal[types.ExprString(selector.X)] {
				found[file.Name.Name+"."+declared] = types.ExprString(selector)
			}
		}
	}
}

// shownTypes returns the signatures and types that go doc shows for a file, by their names. Each field of a struct has an
// entry of its own.
func shownTypes(file *ast.File) map[string]ast.Expr {
	shown := map[string]ast.Expr{}
	ast.FileExports(file)
	for node := range ast.Preorder(file) {
		switch d := node.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				name = strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*") + "." + name
			}
			if ast.IsExported(name) {
				shown[name] = d.Type
			}
			d.Body = nil
		case *ast.ValueSpec:
			if d.Type != nil {
				shown[d.Names[0].Name] = d.Type
			}
		case *ast.TypeSpec:
			fields, isStruct := d.Type.(*ast.StructType)
			if !isStruct {
				shown[d.Name.Name] = d.Type
				continue
			}
			for _, field := range fields.Fields.List {
				name := types.ExprString(field.Type) // if it is embedded
				if len(field.Names) > 0 {
					name = field.Names[0].Name
				}
				shown[d.Name.Name+"."+name] = field.Type
			}
		}
	}
	return shown
}
