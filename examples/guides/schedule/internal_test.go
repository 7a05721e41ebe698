package schedule

import (
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
)

func TestReportOfEvery(t *testing.T) {
	out := example.Run(t, TestEvery).Fails("ran twice")
	recorded.Report(t, "../../../docs/testing.md", "Schedulers, caches and tokens", out)
}
