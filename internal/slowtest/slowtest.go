// Package slowtest marks the tests that "go test -short" leaves out.
package slowtest

import "testing"

// Mark skips a test that takes about a second or more, if only the quick ones are wanted.
func Mark(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run it without -short")
	}
}
