package main

import (
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim/simpg"
)

func TestMain(m *testing.M) {
	example.Long(TestFixed)
	m.Run()
}

// requireServer fails if DRIFTLOCK_REQUIRE names a server that is missing. The examples themselves only skip.
func requireServer(t *testing.T) {
	t.Helper()
	testservers.NeedAvailable(t, testservers.Postgres, simpg.Available())
}

func TestReportOfBug(t *testing.T) {
	requireServer(t)
	out := example.Run(t, TestBug).Fails(`/seats/\d was sold to u\d and to u\d`)
	recorded.Report(t, "../../../docs/machines.md", "An existing application", out)
}
