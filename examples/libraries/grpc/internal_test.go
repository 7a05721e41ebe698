package grpc

import (
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/sim/simtest"
)

func TestMain(m *testing.M) { example.LibraryMain(m) }

func TestReportOfGRPCMisuse(t *testing.T) {
	example.Run(t, TestGRPCMisuse, example.MisuseChecks).Fails(`lost-update in .* Line: grpc_test.go:\d+`)
}

func TestRunsOfGRPCRepeat(t *testing.T) {
	example.Repeats(t, space, update(fencingToken), simtest.Host("store", store))
}
