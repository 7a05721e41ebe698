package leaderelection

import (
	"testing"
	"time"

	"driftlock/internal/testkit/example"
)

func TestMain(m *testing.M) { example.LibraryMain(m) }

func TestReportOfElectionMisuse(t *testing.T) {
	example.Run(t, TestElectionMisuse, example.MisuseChecks).Fails(`two-holders .* Line: election_test.go:\d+`,
		`Cause: [^:]*clocks? of [^:]* (fast|slow)`)
}

func TestRunsOfElectionRepeat(t *testing.T) {
	example.Repeats(t, drifting, candidate(10*time.Second), api)
}
