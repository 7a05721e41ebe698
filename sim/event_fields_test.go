package sim_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// TestOnlyPackageEventDecodesEvents refuses code that reads a field of an event whose meaning depends on its kind.
func TestOnlyPackageEventDecodesEvents(t *testing.T) {
	testkit.Thorough(t)
	decoders := []string{"sim/internal/history", "sim/internal/history/event"}
	typeCheck(t, []string{"cmd/replay", "sim/simtest"}, func(dir string, files *token.FileSet, f *ast.File, info *types.Info) (imports []string) {
		for _, spec := range f.Imports {
			if imported, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "driftlock/"); ours {
				imports = append(imports, imported)
			}
		}
		written := map[ast.Expr]bool{}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				for _, target := range n.Lhs {
					written[target] = true
				}
			case *ast.SelectorExpr:
				if !written[n] && isOverloaded(info.Uses[n.Sel]) && !slices.Contains(decoders, dir) {
					t.Errorf("%v reads %s: use package event", files.Position(n.Pos()), n.Sel.Name)
				}
			}
			return true
		})
		return imports
	})
}

func isOverloaded(o types.Object) bool {
	if o == nil || o.Pkg() == nil || o.Pkg().Path() != "driftlock/sim/internal/history" {
		return false
	}
	field, _, _ := types.LookupFieldOrMethod(o.Pkg().Scope().Lookup("Event").Type(), false, nil, o.Name())
	return field == o && slices.Contains([]string{"Value", "Nth", "Proc"}, o.Name())
}
