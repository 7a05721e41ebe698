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

// additions returns the files that prepare a package. One lists its variables. Others have copies of its
// initializers and init functions, with the lines of the originals, and are called in Go's order. The last one tells its
// importers of its sentinels.
func (p *pkg) additions() ([]string, error) {
	specs, inits := p.variableSpecs(), p.inits()
	hasState := len(inits) > 0 || p.hasVariables(specs)
	if p.assembly && hasState {
		return nil, errors.New("it has assembly, which may define its variables")
	}
	if err := p.check(&types.Info{Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}); err != nil {
		if !hasState {
			return nil, nil
		}
		return nil, err
	}
	sentinels := p.findSentinels(specs)
	zeroed, copied := p.variables(specs, sentinels)
	texts, calls := p.repetitions(zeroed, inits)
	if hasState { // with an init function, the linker might move it in the order of initialization
		texts = append(texts, fmt.Sprintf(registration, p.files[0].Name, p.path, p.standard, "",
			addresses(zeroed), addresses(copied), strings.Join(calls, "; ")))
	}
	if !p.standard {
		texts = append(texts, sentinels.export())
	}
	return texts, nil
}

// repetitions returns the files with the copies, and the calls of their functions.
func (p *pkg) repetitions(zeroed []string, inits []*ast.FuncDecl) (texts, calls []string) {
	copies := map[*file]*repetition{}
	repeat := func(directives []string, before string, code ast.Node) {
		f, name := p.fileAt(code.Pos()), fmt.Sprint("_driftlockInit", len(calls))
		if copies[f] == nil {
			copies[f] = &repetition{pkg: p, of: f, imports: map[string]bool{}}
		}
		copies[f].add(directives, name, before, code)
		calls = append(calls, name+"()")
	}
	for _, initializer := range p.info.InitOrder {
		var names []string
		for _, variable := range initializer.Lhs {
			names = append(names, variable.Name())
		}
		assigns := slices.ContainsFunc(names, func(name string) bool { return slices.Contains(zeroed, name) })
		if assigns || !p.fileAt(initializer.Rhs.Pos()).shared && onlyEffects(names, initializer.Rhs) {
			repeat(nil, strings.Join(names, ", ")+" = ", initializer.Rhs)
		}
	}
	for _, fn := range inits {
		repeat(p.directives(fn, "//go:norace", "//go:nocheckptr"), "", fn.Body)
	}
	for _, f := range p.files {
		if copies[f] != nil {
			texts = append(texts, copies[f].String())
		}
	}
	return texts, calls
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

// inits returns the init functions that are repeated.
func (p *pkg) inits() (inits []*ast.FuncDecl) {
	for _, f := range p.files {
		if f.shared {
			continue
		}
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name == "init" && fn.Body != nil {
				inits = append(inits, fn)
			}
		}
	}
	return inits
}

// variableSpecs returns the declarations of the variables in the files that are not shared.
func (p *pkg) variableSpecs() (specs []*ast.ValueSpec) {
	for _, f := range p.files {
		for _, decl := range f.Decls {
			d, ok := decl.(*ast.GenDecl)
			if !ok || f.shared || d.Tok != token.VAR {
				continue
			}
			for _, spec := range d.Specs {
				specs = append(specs, spec.(*ast.ValueSpec))
			}
		}
	}
	return specs
}

// hasVariables reports whether there is an initializer, or a variable that a program can have for itself.
func (p *pkg) hasVariables(specs []*ast.ValueSpec) bool {
	linked := p.linknames()
	isOwn := func(name *ast.Ident) bool { return name.Name != "_" && !linked[name.Name] }
	return slices.ContainsFunc(specs, func(s *ast.ValueSpec) bool {
		return len(s.Values) > 0 || slices.ContainsFunc(s.Names, isOwn)
	})
}

// variables returns the names of those that a program can have for itself. It begins with zero in the first, and runs their
// initializers. In the others it begins with the values that they have in the test.
func (p *pkg) variables(specs []*ast.ValueSpec, sentinels *sentinels) (zeroed, copied []string) {
	linked := p.linknames()
	for _, s := range specs {
		embeds := len(s.Values) == 0 && len(p.directives(s, "//go:embed")) > 0
		for _, name := range s.Names {
			switch {
			case name.Name == "_", linked[name.Name]:
			case embeds, sentinels.isFixed(p.info.Defs[name]):
				copied = append(copied, name.Name)
			default:
				zeroed = append(zeroed, name.Name)
			}
		}
	}
	return zeroed, copied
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

// directives returns those of some directives that apply to a function or a variable. For the compiler, that is any
// since the declaration before it, whatever blank lines and comments lie between.
func (p *pkg) directives(of ast.Node, names ...string) (found []string) {
	f := p.fileAt(of.Pos())
	from := f.Name.End()
	passes := func(node ast.Node) {
		if node.End() <= of.Pos() {
			from = max(from, node.End())
		}
	}
	for _, decl := range f.Decls {
		passes(decl)
		if d, ok := decl.(*ast.GenDecl); ok {
			for _, spec := range d.Specs {
				passes(spec)
			}
		}
	}
	for _, group := range f.Comments {
		if group.End() < from || of.Pos() < group.Pos() {
			continue
		}
		for _, c := range group.List {
			if name := strings.Fields(c.Text)[0]; slices.Contains(names, name) {
				found = append(found, name)
			}
		}
	}
	return found
}

// A repetition is a file with copies of the initializers of another.
type repetition struct {
	*pkg
	of      *file
	imports map[string]bool // those that the copies use, as they are written in an import declaration
	code    strings.Builder
}

// add adds a function that has a copy of some code.
func (r *repetition) add(directives []string, name, before string, code ast.Node) {
	for _, directive := range directives {
		r.code.WriteString("\n" + directive)
	}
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
