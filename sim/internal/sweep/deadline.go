package sweep

import (
	"context"
	"errors"
	"time"

	"driftlock/sim/internal/run/world"
)

// ErrTimeout is why a sweep in a test ends shortly before the deadline of go test.
var ErrTimeout = errors.New("the deadline of go test is near: raise -timeout, or use fewer cells")

// BeforeTimeout returns a context that ends early enough for the test of the sweep, if there is one, to report and clean up.
func (s *Sweep) BeforeTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	given := world.RulesOf(s.Options...)
	test, ok := given.Test.(interface{ Deadline() (time.Time, bool) })
	if !ok {
		return context.WithCancel(ctx)
	}
	deadline, ok := test.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	reserve := 3 * time.Second
	if len(given.Stores) > 0 { // a database has to be stopped
		reserve = 15 * time.Second
	}
	return context.WithDeadlineCause(ctx, deadline.Add(-min(reserve, time.Until(deadline)/4)), ErrTimeout)
}
