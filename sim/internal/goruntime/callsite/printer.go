// Not simulated: the answer depends only on the binary.

package callsite

// A Printer is code that writes to standard output or standard error.
type Printer struct {
	IsTestLog bool // package testing prints a line of t.Log, as it does with -v
	InTest    bool // a test file has called the standard library
}

// Printers remembers the Printer of recent paths, because naming the frames of a stack costs more than a simulated
// request. A path replaces any other in its slot. Only one goroutine may use it at a time.
type Printers [1021]*knownPrinter

type knownPrinter struct {
	path Path
	Printer
}

// OfHook returns the code that has called the hook of package os, which has called the caller.
//
// It is hidden from the race detector. A lock would order the goroutines that print, and so hide their races.
//
//go:norace
func (ps *Printers) OfHook() Printer {
	var path Path
	if !path.Find() {
		return printerOf(Here())
	}
	slot := &ps[path.hash()%uintptr(len(ps))]
	if *slot == nil || (*slot).path != path {
		*slot = &knownPrinter{path, printerOf(Here())}
	}
	return (*slot).Printer
}

func printerOf(s Stack) Printer {
	return Printer{IsTestLog: s.Within("testing.(*chattyPrinter)"), InTest: callerOfHook(s.Frames()).inTest()}
}
