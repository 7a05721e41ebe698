package linearizable

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfWithCache(t *testing.T) {
	example.Run(t, TestWithCache).Fails("not linearizable: u\\d at")
}
