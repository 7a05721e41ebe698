package schedule

import (
	"context"
	"time"
)

// Every calls job at each multiple of period, until ctx ends. It may do so twice.
func Every(ctx context.Context, period time.Duration, job func(tick time.Time)) {
	for {
		tick := time.Now().Truncate(period).Add(period)
		select {
		case <-time.After(time.Until(tick)):
			job(tick)
		case <-ctx.Done():
			return
		}
	}
}
