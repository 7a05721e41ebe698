package batch

import (
	"context"
	"sync/atomic"
)

// A probeResult says where the server has answered a probe.
type ProbeResult int

const (
	AnswersNowhere     ProbeResult = iota
	AnswersOutsidePool             // the pool was not tried: see clearPool
	AnswersInPool
)

type UnwrittenKey struct{}

// withUnwritten returns a context for sends. Each sets the flag, until go-redis reads the arguments of its commands, which
// it does when it has a connection. A hook or a cluster client may read them earlier, so only a set flag proves something.
func withUnwritten(ctx context.Context, flag *atomic.Bool) context.Context {
	return context.WithValue(ctx, UnwrittenKey{}, flag)
}
