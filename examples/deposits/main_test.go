package deposits

import (
	"flag"
	"testing"
)

// TestMain fixes the seed, unless a flag sets another.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err)
	}
	m.Run()
}
