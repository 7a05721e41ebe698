// Package example has our own checks of the folder examples, where only files named internal_test.go or *_internal_test.go
// may import it.
//
// An example's test that is meant to fail skips itself unless FAIL=1 is set. A check runs it in a new process:
//
//	example.Run(t, TestLostUpdate).Fails("the balance and the ledger differ")
package example

import (
	"flag"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
)

// A Result is how a test has ended in a process of its own.
type Result struct {
	Output string

	t    *testing.T
	name string
}

// Run runs a test of this package in a new process, with FAIL=1, seed 1 and any other flags.
func Run(t *testing.T, test func(*testing.T), flags ...string) Result {
	return RunNamed(t, nameOf(test), flags...)
}

// RunNamed is Run for the test with a name.
func RunNamed(t *testing.T, name string, flags ...string) Result {
	cmd := child.Command(t)
	cmd.Args = append(cmd.Args, "-test.run=^"+name+"$") // the last -test.run counts
	cmd.Args = append(cmd.Args, flags...)
	out, _ := cmd.CombinedOutput() // the output says how the test has ended
	return Result{Output: string(out), t: t, name: name}
}

// Fails checks that the test has failed, with an output that matches the patterns as in child.Match. It returns the output.
func (r Result) Fails(patterns ...string) string {
	r.t.Helper()
	child.Match(r.t, r.Output, append(patterns, "--- FAIL: "+r.name+" ")...)
	return r.Output
}

// Passes checks that the test has passed, with an output that matches the patterns.
func (r Result) Passes(patterns ...string) {
	r.t.Helper()
	child.Match(r.t, r.Output, append(patterns, "--- PASS: "+r.name+" ")...)
}

// Long is testkit.Long for an example's tests, which cannot call that themselves. Call it in TestMain. It skips nothing
// if -run or -skip chooses the tests, so a command from the manual works in this repository too.
func Long(tests ...func(*testing.T)) {
	flag.Parse()
	areChosen := flagValue("test.run") != "" || flagValue("test.skip") != ""
	if testkit.IsLong() || areChosen {
		return
	}
	var names []string
	for _, test := range tests {
		names = append(names, nameOf(test))
	}
	setFlag("test.skip", "^("+strings.Join(names, "|")+")$")
	fmt.Printf("skipped long tests: set DRIFTLOCK_LONG=1 for %s\n", strings.Join(names, ", "))
}

func nameOf(test func(*testing.T)) string {
	qualified := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
	return strings.TrimPrefix(path.Ext(qualified), ".")
}

func flagValue(name string) string { return flag.Lookup(name).Value.String() }

func setFlag(name, value string) {
	if err := flag.Set(name, value); err != nil {
		panic(err)
	}
}
