package seats

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfCancelInTwoSteps(t *testing.T) {
	example.Run(t, TestCancelInTwoSteps).Fails("was sold twice", `cancel\(seat = \d\)`, "DEL")
}
