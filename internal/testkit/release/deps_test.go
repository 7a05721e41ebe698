package release

// The kept programs import these. "go mod tidy" does not look into testdata, and would drop their dependencies.
import (
	_ "github.com/alicebob/miniredis/v2"

	_ "driftlock/sim/simtest"
)
