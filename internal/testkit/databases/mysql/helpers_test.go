package mysql

import (
	"testing"

	"driftlock/internal/testkit/testservers"
	"driftlock/sim/simmysql"
)

// needServer skips a test on a computer that cannot run MySQL, unless DRIFTLOCK_REQUIRE names mariadb.
func needServer(t *testing.T) {
	t.Helper()
	testservers.NeedAvailable(t, testservers.MariaDB, simmysql.Available())
}
