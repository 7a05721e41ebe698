package election

import (
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
)

func TestMain(m *testing.M) {
	example.Long(TestMargin)
	m.Run()
}

func TestReportOfNoMargin(t *testing.T) {
	out := example.Run(t, TestNoMargin).Fails("two-holders")
	recorded.Report(t, "../../../docs/machines.md", "A protocol among peers", out)
}
