package gozero

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfBeyondTheTTL(t *testing.T) {
	example.Run(t, TestBeyondTheTTL).Fails(`stale-write in .* Line: gozero_test.go:\d+`)
}

func TestReportOfSharedClients(t *testing.T) {
	example.Run(t, TestSharedClients).Fails(`simtest.OwnVariables.*go-zero/core/stores/redis`)
}
