package bank

import (
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/simpg"
)

func TestMain(m *testing.M) {
	example.Long(TestAdvisoryLockOnItsConnection, TestVersion, TestFenced, TestVersionWithstandsFailover,
		TestUniqueKey, TestSkipLocked)
	m.Run()
}

// requireServer fails if DRIFTLOCK_REQUIRE names a server that is missing. The examples themselves only skip.
func requireServer(t *testing.T) {
	t.Helper()
	testservers.NeedAvailable(t, testservers.Postgres, simpg.Available())
}

func TestReportOfAdvisoryLockOnAnotherConnection(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestAdvisoryLockOnAnotherConnection).Fails("the balance and the ledger differ",
		`Cause: the connection of c\d's SELECT at advisory.go:\d+( from \S+)* was reset \S+ after the reply`)
}

func TestReportOfLostUpdate(t *testing.T) {
	requireServer(t)
	out := example.Run(t, TestLostUpdate).Fails("the balance and the ledger differ")
	recorded.Report(t, "../../docs/machines.md", "PostgreSQL and MySQL", out)
}

func TestReportOfVersionNeverChanges(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestVersionNeverChanges).Fails("the balance and the ledger differ")
}

func TestReportOfFencedWithoutClaim(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestFencedWithoutClaim).Fails("the balance and the ledger differ")
}

func TestReportOfFailoverGivesTwoHolders(t *testing.T) {
	example.Run(t, TestFailoverGivesTwoHolders).Fails("two-holders", `Cause: Redis failed over, and lost c1's SET at failover_test.go`)
}

func TestReportOfFailoverLosesUpdate(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestFailoverLosesUpdate).Fails("the balance and the ledger differ", "Redis failed over")
}

func TestReportOfNoUniqueKey(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestNoUniqueKey).Fails("done twice")
}

func TestReportOfNoLocking(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestNoLocking).Fails("done twice")
}

func TestReportOfClaimWithoutLocking(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestClaimWithoutLocking).Fails("claimed twice",
		`Cause: c\d's UPDATE at queue.go:\d+( from \S+)* committed \S+ late`)
}
