package simtest

import (
	"flag"
	"fmt"
	"io"
	"os"
	"testing"

	"pgregory.net/rapid"
)

// This file has all that relies on behaviour which rapid does not promise. rapid_test.go fails if that changes.

// isFinalCase reports whether rapid has shrunk a failure, and runs the property once more to show its log. It fails t
// before that, and discards the log of all other cases.
func isFinalCase(t testing.TB, rt *rapid.T) bool { return t.Failed() && rt.Output() != io.Discard }

// isSkip reports whether the value of a panic comes from Skip of a *rapid.T. Its type is private.
func isSkip(value any) bool { return fmt.Sprintf("%T", value) == "rapid.invalidData" }

// explicitCount returns how many cases the user has asked rapid for.
func explicitCount() (count int, ok bool) {
	_, ok = os.LookupEnv("RAPID_CHECKS")
	flag.Visit(func(f *flag.Flag) { ok = ok || f.Name == "rapid.checks" })
	return flagOf[int]("checks"), ok
}

// flagOf returns the value of a flag of rapid, whose default is that of its environment variable.
func flagOf[T any](name string) (value T) {
	if f := flag.Lookup("rapid." + name); f != nil {
		value, _ = f.Value.(flag.Getter).Get().(T)
	}
	return value
}
