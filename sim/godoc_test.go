package sim_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"testing"

	"driftlock/sim"
)

// "go doc" does not follow an alias, so the alias' comment is the only list of methods that a reader sees there.
func TestAliasesListTheirMethods(t *testing.T) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "sim.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	godoc, err := doc.NewFromFiles(files, []*ast.File{file}, "driftlock/sim")
	if err != nil {
		t.Fatal(err)
	}
	comments := map[string]string{}
	for _, declared := range godoc.Types {
		comments[declared.Name] = declared.Doc
	}
	for name, alias := range map[string]reflect.Type{"Process": reflect.TypeFor[*sim.Process](), "Space": reflect.TypeFor[sim.Space]()} {
		for method := range alias.Methods() {
			isDeprecated := name == "Space" && method.Name == "String"
			if !isDeprecated && !regexp.MustCompile(`\b`+method.Name+`\b`).MatchString(comments[name]) {
				t.Errorf("the comment of sim.%s does not mention %s", name, method.Name)
			}
		}
	}
}
