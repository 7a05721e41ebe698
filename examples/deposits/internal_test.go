package deposits

import (
	"flag"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/example"
)

// TestMain fixes the seed, unless a flag or RAPID_SEED sets another.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.seed", testkit.Seed()); err != nil {
		panic(err)
	}
	m.Run()
}

func TestReportOfUnfenced(t *testing.T) {
	example.Run(t, TestUnfenced).Fails(`lost-update in aimed run `,
		`Cause: c\d's PUT at storage.go:\d+( from \S+)* arrived \S+ late`)
}
