package postgres

import (
	"testing"

	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/simpg"
)

// needServer skips a test on a computer that cannot run PostgreSQL, unless DRIFTLOCK_REQUIRE names postgres.
func needServer(t *testing.T) {
	t.Helper()
	testservers.NeedAvailable(t, testservers.Postgres, simpg.Available())
}

// childFails is child.Fails for a test that needs the server.
func childFails(t *testing.T, body func(), patterns ...string) string {
	t.Helper()
	needServer(t)
	return child.Fails(t, body, patterns...)
}

// childPrints is child.Prints for a test that needs the server.
func childPrints(t *testing.T, body func(), patterns ...string) string {
	t.Helper()
	needServer(t)
	return child.Prints(t, body, patterns...)
}
