package fake

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfFromReply(t *testing.T) {
	example.Run(t, TestFromReply).Fails("two-holders", "!Redis", "With: clients c1, c2; a fake on A", `Line: lease.go:\d+`,
		`Cause: the reply to c1's Put at lease.go:\d+ arrived \S+ late`)
}
