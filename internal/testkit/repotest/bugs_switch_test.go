package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// To compile a bug takes longer than to test it. So one build has all bugs that change only a function's body, and an
// environment variable turns one on:
//
//	func Quorum(n int) int {
//		switch idOfPlantedBug {
//		default:
//			return n/2 + 1
//		case "3":
//			return (n + 1) / 2
//		}
//	}
const bugVariable = "DRIFTLOCK_BUG"

// switchedCode returns the files of that build, by name. It sets isSwitched for the bugs that are in them.
func switchedCode(t *testing.T, code map[string]string, bugs []*bug) map[string]string {
	byFile := map[string][]*bug{}
	for _, b := range bugs {
		// Go's build cache does not know the variable, and would keep what a bug in a tool has built.
		isInBuildTool := within("driftlock/"+b.file, "internal/fullsim/overlay", "cmd/tool")
		if b.matches == 1 && !b.has(rebuilt) && !isInBuildTool {
			byFile[b.file] = append(byFile[b.file], b)
		}
	}
	files := map[string]string{}
	for name, bugs := range byFile {
		tree, err := parser.ParseFile(token.NewFileSet(), name, code[name], parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = withSwitches(tree, code[name], bugs)
		const declaration = "package %s\n\nimport \"os\"\n\nvar idOfPlantedBug = os.Getenv(%q)\n"
		files[filepath.Join(filepath.Dir(name), "planted_bug.go")] = fmt.Sprintf(declaration, tree.Name, bugVariable)
	}
	return files
}

func withSwitches(tree *ast.File, text string, bugs []*bug) string {
	result := text
	for _, declaration := range slices.Backward(tree.Decls) { // so that an edit moves no function that is still to come
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || function.Body == nil {
			continue
		}
		from, to := int(function.Body.Lbrace-tree.FileStart)+1, int(function.Body.Rbrace-tree.FileStart)
		cases := ""
		for _, b := range bugs {
			rest, hasSameHead := strings.CutPrefix(b.plantedIn(text), text[:from])
			body, hasSameTail := strings.CutSuffix(rest, text[to:])
			if hasSameHead && hasSameTail && canBeCase(function, body) && canBeCase(function, text[from:to]) {
				cases += fmt.Sprintf("\ncase %q:%s", b.id, body)
				b.isSwitched = true
			}
		}
		if cases != "" {
			result = result[:from] + "switch idOfPlantedBug { default:" + text[from:to] + cases + "}" + result[to:]
		}
	}
	return result
}

// canBeCase reports whether a body of a function means the same as a case of a switch. There a label would be declared
// twice, and := would shadow a parameter or result to which it now assigns.
func canBeCase(function *ast.FuncDecl, body string) bool {
	parsed, err := parser.ParseExpr("func() {" + body + "}")
	literal, ok := parsed.(*ast.FuncLit)
	if err != nil || !ok {
		return false
	}
	for node := range ast.Preorder(literal) {
		if _, isLabel := node.(*ast.LabeledStmt); isLabel {
			return false
		}
	}
	isInSignature := func(e ast.Expr) bool { return declares(function, e.(*ast.Ident).Name) }
	return !slices.ContainsFunc(literal.Body.List, func(s ast.Stmt) bool {
		assignment, ok := s.(*ast.AssignStmt)
		return ok && assignment.Tok == token.DEFINE && slices.ContainsFunc(assignment.Lhs, isInSignature)
	})
}

// declares reports whether a name is a function's receiver, or one of its parameters or results.
func declares(function *ast.FuncDecl, name string) bool {
	isName := func(id *ast.Ident) bool { return id.Name == name && name != "_" }
	hasName := func(field *ast.Field) bool { return slices.ContainsFunc(field.Names, isName) }
	for _, fields := range []*ast.FieldList{function.Recv, function.Type.Params, function.Type.Results} {
		if fields != nil && slices.ContainsFunc(fields.List, hasName) {
			return true
		}
	}
	return false
}

func TestOnlyBodiesAreSwitched(t *testing.T) {
	const unchanged = `package p
const limit = 1
func assigns() (err error) { n, err := f(2); return }
func jumps() { again: f(3); goto again }
`
	code := map[string]string{"p.go": unchanged + "func plain(n int8) int { return 4 + 5 }"}
	var bugs []*bug
	for _, old := range []string{"1", "2", "3", "4", "5", "8"} {
		bugs = append(bugs, &bug{id: old, old: old, new: "16", file: "p.go", matches: 1})
	}
	const want = unchanged + `func plain(n int8) int {switch idOfPlantedBug { default: return 4 + 5
		case "4": return 16 + 5
		case "5": return 4 + 16 }}`
	if got := switchedCode(t, code, bugs)["p.go"]; squeeze(got) != squeeze(want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for _, b := range bugs {
		if want := b.id == "4" || b.id == "5"; b.isSwitched != want {
			t.Errorf("bug %s: isSwitched is %v", b.id, b.isSwitched)
		}
	}
}
