// Package suspend lets clock.Boottime follow a simulated machine without importing the simulator.
package suspend

import "time"

// Simulated returns for how long the caller's simulated machine has been suspended, or false if the
// caller is on none. It is nil except in a binary that "replay test" has built.
var Simulated func() (time.Duration, bool)
