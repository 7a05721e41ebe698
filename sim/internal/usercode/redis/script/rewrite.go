package script

// This file rewrites a syntax tree where gopher-lua would run it otherwise than Redis does, and has no hook.

import (
	"reflect"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// The global names of the functions that rewritten code calls. No script can spell them.
const (
	asText   = "(text)"     // turns a number into a string
	asNumber = "(number)"   // turns a numeral into a number
	writable = "(writable)" // raises an error for a library
)

// rewrite rewrites a tree from its leaves up.
func rewrite(node reflect.Value) {
	switch node.Kind() {
	case reflect.Interface:
		rewrite(node.Elem())
		if assign, ok := node.Interface().(*ast.AssignStmt); ok && len(assign.Lhs)+len(assign.Rhs) > 2 {
			node.Set(reflect.ValueOf(oneByOne(assign)))
		}
	case reflect.Pointer:
		if !node.IsNil() {
			rewrite(node.Elem())
			rewriteNode(node.Interface())
		}
	case reflect.Slice:
		for i := range node.Len() {
			rewrite(node.Index(i))
		}
	case reflect.Struct:
		for i := range node.NumField() {
			rewrite(node.Field(i))
		}
	}
}

func rewriteNode(node any) {
	switch n := node.(type) {
	case *ast.StringConcatOpExpr: // Redis keeps 14 digits of a number, which cuts off a time in microseconds
		n.Lhs, n.Rhs = textOf(n.Lhs), textOf(n.Rhs)
	case *ast.NumberExpr:
		if digits := strings.TrimLeft(n.Value, "0"); digits != "" && '1' <= digits[0] && digits[0] <= '9' {
			n.Value = digits // it is not octal
		}
	case *ast.NumberForStmt:
		n.Init, n.Limit, n.Step = numberOf(n.Init), numberOf(n.Limit), numberOf(n.Step)
	case *ast.AssignStmt:
		for _, target := range n.Lhs {
			guard(target)
		}
	case *ast.FuncName:
		guard(n.Func)
		if n.Receiver != nil {
			n.Receiver = through(writable, n.Receiver)
		}
	}
}

func textOf(e ast.Expr) ast.Expr {
	switch e.(type) {
	case *ast.StringExpr, *ast.StringConcatOpExpr:
		return e
	}
	return through(asText, e)
}

func numberOf(e ast.Expr) ast.Expr {
	switch e.(type) {
	case nil, *ast.NumberExpr:
		return e
	}
	return through(asNumber, e)
}

// guard makes an assignment to a field of a library fail.
func guard(target ast.Expr) {
	if field, ok := target.(*ast.AttrGetExpr); ok {
		field.Object = through(writable, field.Object)
	}
}

// through passes a value through a function.
func through(function string, e ast.Expr) ast.Expr {
	return placed(&ast.FuncCallExpr{Func: &ast.IdentExpr{Value: function}, Args: []ast.Expr{e}, AdjustRet: true}, e)
}

func placed[Node ast.PositionHolder](node Node, at ast.PositionHolder) Node {
	node.SetLine(at.Line())
	node.SetLastLine(at.LastLine())
	return node
}

// oneByOne returns a block that evaluates all operands of an assignment, and then assigns each value, the last one
// first. gopher-lua changes a local variable at once, so that "a, b = b, a" would lose one.
func oneByOne(assign *ast.AssignStmt) ast.Stmt {
	operands, values := &ast.LocalAssignStmt{}, &ast.LocalAssignStmt{Exprs: assign.Rhs}
	declare := func(in *ast.LocalAssignStmt) ast.Expr {
		name := "(" + strconv.Itoa(len(operands.Names)+len(values.Names)) + ")"
		in.Names = append(in.Names, name)
		return placed(&ast.IdentExpr{Value: name}, assign)
	}
	var stores []ast.Stmt
	for _, target := range assign.Lhs {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			operands.Exprs = append(operands.Exprs, field.Object, field.Key)
			field.Object, field.Key = declare(operands), declare(operands)
		}
		store := &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{declare(values)}}
		stores = append([]ast.Stmt{placed(store, assign)}, stores...)
	}
	block := placed(&ast.DoBlockStmt{}, assign)
	if len(operands.Names) > 0 {
		block.Stmts = append(block.Stmts, placed(operands, assign))
	}
	block.Stmts = append(append(block.Stmts, placed(values, assign)), stores...)
	return block
}
