package contexttree

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"
)

// DetachSimulated takes from their parents the new contexts below root whose Done channel belongs to a bubble.
// The end of root still cancels the others, but does not stop their timers, which may belong to a bubble too.
func (s Snapshot) DetachSimulated(root context.Context) {
	filterChildren(root, func(child context.Context) bool {
		if !s[child] {
			forgetTimer(child)
		}
		s.DetachSimulated(child)
		return s[child] || !hasChannelOfBubble(child)
	})
}

// hasChannelOfBubble reports whether the cancellation of a context would close a channel of a bubble.
func hasChannelOfBubble(ctx context.Context) bool {
	done, ok := field(ctx, "done").Interface().(*atomic.Value)
	if !ok || done.Load() == nil {
		return false
	}
	return (*channelHeader)(reflect.ValueOf(done.Load()).UnsafePointer()).bubble != 0
}

// forgetTimer keeps the cancellation of a context from stopping its timer. The timer still fires.
func forgetTimer(ctx context.Context) {
	mu, hasMutex := field(ctx, "mu").Interface().(*sync.Mutex)
	timer, hasTimer := field(ctx, "timer").Interface().(**time.Timer)
	if hasMutex && hasTimer {
		mu.Lock()
		defer mu.Unlock()
		*timer = nil
	}
}

// A channelHeader has the layout of the start of runtime.hchan. The runtime has no call that tells the bubble of a channel.
type channelHeader struct {
	_      [3]uintptr // qcount, dataqsiz, buf
	_      [2]uint32  // elemsize, closed
	_      [8]uintptr // timer, elemtype, sendx, recvx, recvq, sendq
	bubble uintptr
}
