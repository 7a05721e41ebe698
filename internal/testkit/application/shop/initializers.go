package shop

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"runtime"
	text "strings"
	. "unicode/utf8" //lint:ignore ST1001 the copy of an initializer needs this import too
)

// Order has what the initializers and init functions have done.
var Order []string

func did(what string) string {
	Order = append(Order, what)
	return what
}

type list struct{}

func (list) last() string { return second }

var (
	first         = did("first, after " + list{}.last())
	second        = did(text.Repeat("2", RuneLen('é')))
	_             = did("blank")
	Host, _       = os.Hostname()
	Pod           = os.Getenv("POD")
	_, _, Line, _ = runtime.Caller(0)
	Table         = [...]int{1, 2, 3}
	ErrSoldOut    = errors.New("sold out")
	ErrLastOne    = fmt.Errorf("the last one: %w", ErrSoldOut)
	Sold          int
	Journal       *os.File
)

//go:embed greeting.txt

// Greeting has a blank line after its directive.
var Greeting string

func init() {
	if did("init") != first {
		return
	}
	did("never")
}

func init() { did("second init") }
