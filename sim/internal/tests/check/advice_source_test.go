package check_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"driftlock/sim"
)

// adviceSources are the files that word the rows Prevent, Try and Next.
var adviceSources = []string{
	"../../coverage/next_steps.go", "../../coverage/margin_advice.go", "../../coverage/time_scale.go", "../../coverage/timers.go",
	"../../coverage/untimed_ttl.go",
	"../../advise/*.go", "../../report/sharing.go", "../../findcause/*.go",
	"../../driver/bubble/addresses.go", // Next quotes the error of a dial
}

// Each text in those sources that names a setting has a row in advice_test.go.
func TestEachAdviceHasARow(t *testing.T) {
	var followed []string
	for _, row := range adviceRows {
		followed = append(followed, row.advice...)
	}
	for _, other := range adviceFollowedElsewhere {
		followed = append(followed, other.advice)
		if code, _ := os.ReadFile(other.file); !strings.Contains(string(code), "func "+other.test+"(") {
			t.Errorf("%s has no %s", other.file, other.test)
		}
	}
	namesSetting := settingPattern(t)
	var advice []string
	inspectSource(t, adviceSources, func(n ast.Node) bool {
		text, isText := constantText(n)
		isHead := text == "Date:" // of the row that says to which date the search has moved its runs
		if isText && !isHead && namesSetting.MatchString(text) {
			advice = append(advice, text)
		}
		return !isText
	})
	for _, text := range advice {
		if !slices.ContainsFunc(followed, func(part string) bool { return strings.Contains(text, part) }) {
			t.Errorf("this advice names a setting, so add a row that follows it to adviceRows, or delete it: %q", text)
		}
	}
	for _, part := range followed {
		if !slices.ContainsFunc(advice, func(text string) bool { return strings.Contains(text, part) }) {
			t.Errorf("no file of adviceSources has this advice: %q", part)
		}
	}
}

// settingPattern matches the methods of a space, the options of a test, and the fields of a simlock.Lock.
func settingPattern(t *testing.T) *regexp.Regexp {
	names := []string{"the space", `simlock\.Lock`}
	for method := range reflect.TypeFor[sim.Space]().Methods() {
		if method.Name == "TTL" { // that is also an ordinary word
			names = append(names, `TTL\(`)
			continue
		}
		names = append(names, method.Name+`\b`)
	}
	inspectSource(t, []string{"../../../simtest/*.go"}, func(n ast.Node) bool {
		f, isFunc := n.(*ast.FuncDecl)
		if isFunc && f.Type.Results.NumFields() == 1 && types.ExprString(f.Type.Results.List[0].Type) == "sim.Option" {
			names = append(names, `simtest\.`+f.Name.Name+`\b`)
		}
		return !isFunc
	})
	return regexp.MustCompile(`\b(` + strings.Join(names, "|") + ")")
}

// inspectSource calls ast.Inspect for each file that matches one of some patterns, and is no test.
func inspectSource(t *testing.T, patterns []string, visit func(ast.Node) bool) {
	isTest := func(name string) bool { return strings.HasSuffix(name, "_test.go") }
	for _, pattern := range patterns {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, name := range slices.DeleteFunc(files, isTest) {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, visit)
		}
	}
}

// constantText returns the value of a string literal, or of a sum of them.
func constantText(n ast.Node) (_ string, ok bool) {
	switch x := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(x.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, isLeftText := constantText(x.X)
		right, isRightText := constantText(x.Y)
		return left + right, isLeftText && isRightText
	}
	return "", false
}
