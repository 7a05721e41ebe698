package redlock

import "time"

// Every waits for d between two attempts.
//
// Deprecated: Use Between. Without jitter, waiters that started together stay in step.
func Every(d time.Duration) RetryPolicy { return Between(d, d) }

// String returns the kind as text, such as "granted".
func (k Kind) String() string { return string(k) }
