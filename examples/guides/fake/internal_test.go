package fake

import (
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
)

func TestReportOfFromReply(t *testing.T) {
	out := example.Run(t, TestFromReply).Fails("two-holders", "!Redis")
	recorded.Report(t, "../../../docs/testing.md", "Fakes", out)
}
