package simtest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

const benchmarkVariable = "BENCHMARKED_PROPERTY"

// BenchmarkFailingProperty compares the processor time up to the report of one failure, with and without the memory of
// scenarios. A further draw turns that memory off.
func BenchmarkFailingProperty(b *testing.B) {
	timeOf := func(form string) time.Duration {
		cmd := exec.Command(os.Args[0], "-test.run=^TestBenchmarkedProperty$", "-rapid.seed=1", "-rapid.nofailfile")
		cmd.Env = append(os.Environ(), benchmarkVariable+"="+form, testkit.ShrinkTime)
		out, err := cmd.CombinedOutput()
		if !strings.Contains(string(out), "Cause:") {
			b.Fatalf("the property has no report: %v\n%s", err, out)
		}
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	var with, without time.Duration
	for b.Loop() {
		with += timeOf("alone")
		without += timeOf("further draw")
	}
	b.ReportMetric(float64(with)/float64(without), "with/without")
}

func TestBenchmarkedProperty(t *testing.T) {
	form := os.Getenv(benchmarkVariable)
	if form == "" {
		t.Skip("it fails, and runs as a child of BenchmarkFailingProperty")
	}
	rapid.Check(t, func(rt *rapid.T) {
		sc := onePercent(rt, "0.01")
		if form != "alone" {
			rapid.Bool().Draw(rt, "unused")
		}
		simtest.Run(t, rt, sc, useWholeLease)
	})
}
