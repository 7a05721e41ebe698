// Package mysqltest has what the tests of this module share.
package mysqltest

import (
	"os"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/simmysql"
)

// Need skips a test on a computer that has no server, unless DRIFTLOCK_REQUIRE names MariaDB.
func Need(t *testing.T) {
	t.Helper()
	if err := simmysql.Available(); err != nil && !slices.Contains(strings.Split(os.Getenv("DRIFTLOCK_REQUIRE"), ","), "mariadb") {
		t.Skip(err)
	}
}

// Long is Need for a test that runs only with DRIFTLOCK_LONG=1.
func Long(t *testing.T) {
	t.Helper()
	testkit.Long(t)
	Need(t)
}
