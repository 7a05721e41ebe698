package libraries

import (
	"testing"
	"time"

	"driftlock/internal/testkit/example"
)

func TestMain(m *testing.M) { example.LibraryMain(m) }

func TestReportOfGocronMisuse(t *testing.T) {
	example.Run(t, TestGocronMisuse, example.MisuseChecks).Fails(`two-holders .* Line: gocron_test.go:\d+`)
}

func TestRunsOfGocronRepeat(t *testing.T) {
	example.Repeats(t, slowNetwork, schedule(800*time.Millisecond))
}

func TestReportOfLimiterMisuse(t *testing.T) {
	example.Run(t, TestLimiterMisuse, example.MisuseChecks).Fails(`more than 5 requests.* Line: limiter_test.go:\d+`)
}

func TestRunsOfLimiterRepeat(t *testing.T) {
	example.Repeats(t, withoutCrashes, handleRequests(refuseOnError))
}
