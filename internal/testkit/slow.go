// Package testkit has what Driftlock's own tests share. The folders below it have servers and a browser for them, and
// the tests of the repository as a whole.
package testkit

import "testing"

// Slow skips a test that takes about a second or more, if only the quick ones are wanted.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run it without -short")
	}
}
