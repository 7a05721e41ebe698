package schedule

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfEvery(t *testing.T) {
	example.Run(t, TestEvery).Fails("ran twice", `Line: schedule.go:\d+ from schedule_test.go:\d+`,
		"Cause: the clock of c1 went back by 1ms", "Try: make the code tolerate wall clocks that differ and step")
}
