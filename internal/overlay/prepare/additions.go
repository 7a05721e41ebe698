package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// registration hands a package to the runtime, while the test binary starts. Old modules don't know "any".
const registration = `package %s

import _ "unsafe"

//go:linkname _driftlockRegister runtime.machineRegister
func _driftlockRegister(path string, standard bool, problem string, zeroed, copied []interface{}, initialize func())

func init() {
	_driftlockRegister(%q, %t, %q, []interface{}{%s}, []interface{}{%s}, func() { %s })
}
`

// refusal returns the file for a package that cannot be prepared.
func (p *pkg) refusal(problem error) string {
	return fmt.Sprintf(registration, p.files[0].Name, p.path, p.standard, problem, "", "", "")
}

// additions returns the files that prepare a package. One lists its variables. The others have copies of its
// initializers and init functions, with the lines of the originals, and are called in Go's order.
func (p *pkg) additions() ([]string, error) {
	v := p.variables()
	inits := p.inits()
	if len(v.zeroed)+len(v.copied)+len(inits) == 0 && !v.initialized {
		return nil, nil // with an init function, the linker might move it in the order of initialization
	}
	if p.assembly {
		return nil, errors.New("it has assembly, which may define its variables")
	}
	var texts, calls []string
	if v.initialized || len(inits) > 0 {
		checked, info, err := p.check()
		if err != nil {
			return nil, err
		}
		copies := map[*file]*repetition{}
		repeat := func(before string, code ast.Node) {
			f, name := p.fileAt(code.Pos()), fmt.Sprint("_driftlockInit", len(calls))
			if copies[f] == nil {
				copies[f] = &repetition{pkg: p, of: f, checked: checked, info: info, imports: map[string]bool{}}
			}
			copies[f].add(name, before, code)
			calls = append(calls, name+"()")
		}
		for _, initializer := range info.InitOrder {
			var names []string
			for _, variable := range initializer.Lhs {
				names = append(names, variable.Name())
			}
			assigns := slices.ContainsFunc(names, func(name string) bool { return slices.Contains(v.zeroed, name) })
			if assigns || !p.fileAt(initializer.Rhs.Pos()).shared && onlyEffects(names, initializer.Rhs) {
				repeat(strings.Join(names, ", ")+" = ", initializer.Rhs)
			}
		}
		for _, body := range inits {
			repeat("", body)
		}
		for _, f := range p.files {
			if copies[f] != nil {
				texts = append(texts, copies[f].String())
			}
		}
	}
	return append(texts, fmt.Sprintf(registration, p.files[0].Name, p.path, p.standard, "",
		addresses(v.zeroed), addresses(v.copied), strings.Join(calls, "; "))), nil
}

func addresses(names []string) (list string) {
	for _, name := range names {
		list += "&" + name + ", "
	}
	return list
}

// onlyEffects reports whether an initializer is like that of "var _ = register()".
func onlyEffects(names []string, value ast.Expr) bool {
	calls := false
	for node := range ast.Preorder(value) {
		_, isCall := node.(*ast.CallExpr)
		calls = calls || isCall
	}
	return calls && !slices.ContainsFunc(names, func(name string) bool { return name != "_" })
}

// inits returns the bodies of the init functions that are repeated.
func (p *pkg) inits() (bodies []*ast.BlockStmt) {
	for _, f := range p.files {
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && !f.shared && fn.Recv == nil && fn.Name.Name == "init" && fn.Body != nil {
				bodies = append(bodies, fn.Body)
			}
		}
	}
	return bodies
}

// variables has the names of those that a program can have for itself.
type variables struct {
	zeroed      []string // a program begins with zero, and runs their initializers
	copied      []string // it begins with the values that they have in the test
	initialized bool     // some initializer is to be repeated
}

func (p *pkg) variables() (v variables) {
	linked := p.linknames()
	for _, f := range p.files {
		for _, decl := range f.Decls {
			d, ok := decl.(*ast.GenDecl)
			if !ok || f.shared || d.Tok != token.VAR {
				continue
			}
			for _, spec := range d.Specs {
				s := spec.(*ast.ValueSpec)
				copied := isSentinel(s) || embeds(s.Doc) || embeds(d.Doc)
				v.initialized = v.initialized || len(s.Values) > 0 && !copied
				for _, name := range s.Names {
					switch {
					case name.Name == "_", linked[name.Name]:
					case copied:
						v.copied = append(v.copied, name.Name)
					default:
						v.zeroed = append(v.zeroed, name.Name)
					}
				}
			}
		}
	}
	return v
}

// linknames returns the names that may stand for variables of other packages.
func (p *pkg) linknames() map[string]bool {
	names := map[string]bool{}
	for _, f := range p.files {
		for _, group := range f.Comments {
			for _, c := range group.List {
				if words := strings.Fields(c.Text); len(words) == 3 && words[0] == "//go:linkname" {
					names[words[1]] = true
				}
			}
		}
	}
	return names
}

func embeds(doc *ast.CommentGroup) bool {
	return doc != nil && slices.ContainsFunc(doc.List, func(c *ast.Comment) bool { return strings.HasPrefix(c.Text, "//go:embed") })
}

// isSentinel reports whether a variable is an error with a constant text. That must be the same error in all programs,
// because tests and shared packages compare with the one that they have kept.
func isSentinel(s *ast.ValueSpec) bool {
	if len(s.Values) != 1 {
		return false
	}
	call, ok := s.Values[0].(*ast.CallExpr)
	if !ok || len(call.Args) != 1 {
		return false
	}
	_, isLiteral := call.Args[0].(*ast.BasicLit)
	function := types.ExprString(call.Fun)
	return isLiteral && (function == "errors.New" || function == "fmt.Errorf")
}

// A repetition is a file with copies of the initializers of another.
type repetition struct {
	*pkg
	of      *file
	checked *types.Package
	info    *types.Info
	imports map[string]bool // those that the copies use, as they are written in an import declaration
	code    strings.Builder
}

// add adds a function that has a copy of some code.
func (r *repetition) add(name, before string, code ast.Node) {
	at, source := r.fset.Position(code.Pos()), r.fset.File(code.Pos())
	fmt.Fprintf(&r.code, "\n//line %s:%d:1\nfunc %s() { %s%s }\n", at.Filename, at.Line, name, before,
		r.of.text[source.Offset(code.Pos()):source.Offset(code.End())])
	ast.Inspect(code, r.noteImport)
}

func (r *repetition) noteImport(node ast.Node) (descend bool) {
	switch n := node.(type) {
	case *ast.SelectorExpr:
		ast.Inspect(n.X, r.noteImport)
		return false
	case *ast.Ident:
		used := r.info.Uses[n]
		if name, ok := used.(*types.PkgName); ok {
			r.imports[n.Name+" "+r.importPath(name.Pos())] = true
		} else if used != nil && used.Pkg() != nil && used.Pkg() != r.checked && used.Parent() == used.Pkg().Scope() {
			r.imports[fmt.Sprintf(". %q", used.Pkg().Path())] = true
		}
	}
	return true
}

// importPath returns the quoted path of the import at a position.
func (r *repetition) importPath(pos token.Pos) string {
	imports := r.of.Imports
	return imports[slices.IndexFunc(imports, func(s *ast.ImportSpec) bool { return pos < s.End() })].Path.Value
}

// String returns the text of the file. It has the original's version of the language.
func (r *repetition) String() string {
	var constraint string
	if r.of.GoVersion != "" {
		constraint = "//go:build " + r.of.GoVersion + "\n\n"
	}
	imports := strings.Join(slices.Sorted(maps.Keys(r.imports)), "; ")
	return fmt.Sprintf("%spackage %s\n\nimport (%s)\n%s", constraint, r.of.Name, imports, &r.code)
}
