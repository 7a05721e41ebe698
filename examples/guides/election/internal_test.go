package election

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestMain(m *testing.M) {
	example.Long(TestMargin)
	m.Run()
}

func TestReportOfNoMargin(t *testing.T) {
	example.Run(t, TestNoMargin).Fails("two-holders", `Line: election.go:\d+`, `the clock of c\d runs \S+ % slow`,
		`stop the work at least \d+ms earlier in each lease`)
}
