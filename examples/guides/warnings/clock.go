package warnings

import "time"

// readClock is a place at which a goroutine can be preempted. The search preempts none in a test file.
func readClock() { _ = time.Now() }
