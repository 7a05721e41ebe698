package application

import (
	"fmt"
	"os"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"example.com/library"
)

// The programs of this file have no variables of their own.

func TestExitShowsWhatLibraryHasPrinted(t *testing.T) {
	prints(t, func() {
		simtest.Replay(t, saved(t, calm()), func(p *sim.Process) {
			library.Log("a whole line\n")
			library.Log("half a line")
			os.Exit(1)
		})
	}, `c\d: a whole line c\d: half a line sim: c\d calls os.Exit`)
}

func TestLibraryPrintsIntoTheTrace(t *testing.T) {
	prints(t, func() {
		simtest.Replay(t, saved(t, calm()), func(p *sim.Process) {
			library.Log("from the library\n")
			fmt.Println("from the test")
			p.Fatalf("gives up")
		})
	}, "FAIL", "c1 logs: from the library", "![^:] from the library", "from the test", "!logs: from the test")
}
