package gobreaker

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfNewPanics(t *testing.T) {
	example.Run(t, TestNewPanics).Fails("nil pointer", "distributed_gobreaker.go")
}
