package bank

import (
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/simmysql"
)

func TestMain(m *testing.M) {
	example.Long(TestForUpdate, TestGetLockOnItsConnection, TestLeaseWithAllowance, TestUniqueOrder,
		TestSQLNode, TestFence)
	m.Run()
}

// requireServer fails if DRIFTLOCK_REQUIRE names a server that is missing. The examples themselves only skip.
func requireServer(t *testing.T) {
	t.Helper()
	testservers.NeedAvailable(t, testservers.MariaDB, simmysql.Available())
}

func TestReportOfLostUpdate(t *testing.T) {
	requireServer(t)
	example.Run(t, TestLostUpdate).Fails("the balance and the ledger differ",
		`host db \((MariaDB|MySQL) \d+\.\d+\)`, `UPDATE account SET balance = \? WHERE id = 1 with \(10\)`)
}

func TestReportOfGetLockBesideThePool(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestGetLockBesideThePool).Fails("the balance and the ledger differ")
}

func TestReportOfLeaseWithoutAllowance(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestLeaseWithoutAllowance).Fails("two-holders", `margin is -(9[7-9]|10[0-3])(\.\d+)?ms`)
}

func TestReportOfLeaseWithAllowance(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestLeaseWithAllowance).Passes(`Margin: 1(4[89]|5[0-4])(\.\d+)?ms`)
}

func TestReportOfOrderTwice(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestOrderTwice).Fails("2 orders")
}

func TestReportOfSQLNode(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestSQLNode).Passes(`Margin: \d`)
}

func TestReportOfWithoutFence(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestWithoutFence).Fails("a deposit is lost")
}
