package lease

import "time"

// sender has a race around its reading of the clock. Its closure gets another name if sender is inlined.
func sender(count *int) func() {
	var sent time.Time
	return func() {
		if sent.IsZero() {
			sent = time.Now()
			*count++
		}
	}
}
