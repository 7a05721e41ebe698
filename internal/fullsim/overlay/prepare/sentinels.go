package main

// A sentinel is an error in a package variable that is built from constants and other sentinels. It must be the same
// error in all programs, because tests and shared packages compare with the one that they have kept. So its initializer
// is not repeated, which is right only if that has no effect: "var err = connect(address)" is no sentinel, and neither is
// an error whose constructor puts it into a registry.

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"slices"
	"strings"
)

// sentinels knows what is fixed in a package. A variable is fixed if it is a sentinel. A function is fixed if it uses
// only its arguments and what is fixed.
type sentinels struct {
	*pkg
	code  map[types.Object]ast.Node // the bodies of functions, and the initializers of errors
	fixed map[types.Object]bool     // those that isFixed has seen
}

// fixedPackages and fixedFunctions are what the constructors of errors may call in the standard library. With -cover, they
// count through sync/atomic.
var (
	fixedPackages  = []string{"errors", "strconv", "strings", "sync/atomic"}
	fixedFunctions = []string{
		"fmt.Errorf", "fmt.Sprint", "fmt.Sprintf", "fmt.Sprintln", "net/http.StatusText", "runtime.Caller", "runtime.Callers",
	}
)

var errorType = types.Universe.Lookup("error").Type().Underlying().(*types.Interface)

func (p *pkg) findSentinels(specs []*ast.ValueSpec) *sentinels {
	s := &sentinels{p, map[types.Object]ast.Node{}, map[types.Object]bool{}}
	for _, f := range p.files {
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil {
				s.code[p.info.Defs[fn.Name]] = fn.Body
			}
		}
	}
	changed, linked := p.changed(), p.linknames()
	for _, spec := range specs {
		if len(spec.Values) != len(spec.Names) {
			continue
		}
		for i, name := range spec.Names {
			v, value := p.info.Defs[name], spec.Values[i]
			isState := changed[v] && !isPlainText(value)
			if !types.Implements(v.Type(), errorType) || isState || linked[name.Name] {
				continue
			}
			if types.IsInterface(v.Type()) || p.hasOperand(value) {
				s.code[v] = value
			}
		}
	}
	return s
}

// isPlainText reports whether a value is like errors.New("gone"). That is a sentinel even if its package has a setter for
// it, with which a test may choose the error of all programs.
func isPlainText(value ast.Expr) bool {
	call, ok := value.(*ast.CallExpr)
	if !ok || len(call.Args) != 1 {
		return false
	}
	_, isLiteral := call.Args[0].(*ast.BasicLit)
	function := types.ExprString(call.Fun)
	return isLiteral && (function == "errors.New" || function == "fmt.Errorf")
}

// hasOperand is false for a value such as "&MultiError{}", which other packages may fill if they see its type.
func (p *pkg) hasOperand(value ast.Expr) bool {
	for node := range ast.Preorder(value) {
		switch n := node.(type) {
		case *ast.BasicLit:
			return true
		case *ast.Ident:
			switch p.info.Uses[n].(type) {
			case *types.Const, *types.Var:
				return true
			}
		}
	}
	return false
}

// changed returns the variables v for which the package has a statement such as "v = err", "v.n++" or "v.Add(err)".
// Those are state, and each program must begin with a fresh value.
func (p *pkg) changed() map[types.Object]bool {
	changed := map[types.Object]bool{}
	for _, f := range p.files {
		for node := range ast.Preorder(f.File) {
			var targets []ast.Expr
			switch n := node.(type) {
			case *ast.AssignStmt:
				targets = n.Lhs
			case *ast.IncDecStmt:
				targets = []ast.Expr{n.X}
			case *ast.ExprStmt:
				if call, ok := n.X.(*ast.CallExpr); ok {
					targets = []ast.Expr{call.Fun}
				}
			}
			for _, target := range targets {
				if whole, ok := outermost(target).(*ast.Ident); ok && !f.shared {
					changed[p.info.Uses[whole]] = true
				}
			}
		}
	}
	return changed
}

// outermost returns v for an expression such as v.list[i].
func outermost(part ast.Expr) ast.Expr {
	switch e := part.(type) {
	case *ast.SelectorExpr:
		return outermost(e.X)
	case *ast.IndexExpr:
		return outermost(e.X)
	case *ast.StarExpr:
		return outermost(e.X)
	case *ast.ParenExpr:
		return outermost(e.X)
	}
	return part
}

// isFixed takes a function or a package variable.
func (s *sentinels) isFixed(o types.Object) bool {
	if fixed, seen := s.fixed[o]; seen {
		return fixed
	}
	s.fixed[o] = false // for a recursion
	if o.Pkg() == s.checked {
		s.fixed[o] = s.code[o] != nil && s.usesOnlyFixed(s.code[o])
	} else {
		s.fixed[o] = isFixedElsewhere(o)
	}
	return s.fixed[o]
}

func (s *sentinels) usesOnlyFixed(code ast.Node) bool {
	for node := range ast.Preorder(code) {
		switch n := node.(type) {
		case *ast.GoStmt, *ast.ChanType:
			return false
		case *ast.Ident:
			if !s.mayUse(s.info.Uses[n]) {
				return false
			}
		}
	}
	return true
}

func (s *sentinels) mayUse(o types.Object) bool {
	switch o := o.(type) {
	case *types.Func:
		isErrorsNew := o.Name() == "New" && o.Pkg().Name() == "errors" // whatever a library does in it
		return o.Pkg() == nil || isErrorsNew || s.isFixed(o.Origin())  // error.Error has no package
	case *types.Var:
		isGlobal := o.Parent() == o.Pkg().Scope()
		return !isGlobal || o.Pkg() == s.checked && s.fileAt(o.Pos()).counts || s.isFixed(o)
	}
	return true
}

// isFixedElsewhere is isFixed for another package.
func isFixedElsewhere(o types.Object) bool {
	if list, ok := o.Pkg().Scope().Lookup(listName(o.Pkg())).(*types.Const); ok {
		return strings.Contains(constant.StringVal(list.Val()), " "+nameInPackage(o)+" ")
	}
	if fn, ok := o.(*types.Func); ok {
		return slices.Contains(fixedPackages, fn.Pkg().Path()) || slices.Contains(fixedFunctions, fn.FullName())
	}
	return types.Implements(o.Type(), errorType) // the package is not prepared, so all programs have this value
}

// export returns a file with a constant that lists what is fixed. The compiler hands that to the package's importers.
func (s *sentinels) export() string {
	var names []string
	for o := range s.code {
		if o.Exported() && s.isFixed(o) {
			names = append(names, nameInPackage(o))
		}
	}
	slices.Sort(names)
	list := " " + strings.Join(names, " ") + " "
	return fmt.Sprintf("package %s\n\nconst %s = %q\n", s.files[0].Name, listName(s.checked), list)
}

// listName differs between packages, because a file may import several with a dot.
func listName(of *types.Package) string {
	return fmt.Sprintf("DriftlockFixed_%.4x", sha256.Sum256([]byte(of.Path())))
}

// nameInPackage returns a name such as "New" or "Status.Err".
func nameInPackage(o types.Object) string {
	fn, ok := o.(*types.Func)
	if !ok || fn.Signature().Recv() == nil {
		return o.Name()
	}
	receiver := types.Unalias(fn.Signature().Recv().Type())
	if pointer, ok := receiver.(*types.Pointer); ok {
		receiver = types.Unalias(pointer.Elem())
	}
	if named, ok := receiver.(*types.Named); ok {
		return named.Obj().Name() + "." + o.Name()
	}
	return "interface." + o.Name()
}
