package cmdline

import (
	"flag"
	"fmt"
	"time"
)

// LongerTimeout returns the flag to suggest to a test that has run out of time: the default of go test, or three times what the
// test had if that is more.
func LongerTimeout() string {
	var timeout time.Duration
	if f := flag.Lookup("test.timeout"); f != nil {
		timeout, _ = time.ParseDuration(f.Value.String()) // package testing has parsed it
	}
	return TimeoutLongerThan(timeout)
}

// TimeoutLongerThan is LongerTimeout for a process that has not parsed its flags.
func TimeoutLongerThan(timeout time.Duration) string {
	return fmt.Sprintf("-timeout %dm", max(10*time.Minute, 3*timeout).Round(10*time.Minute)/time.Minute)
}
