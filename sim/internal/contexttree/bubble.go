package contexttree

import (
	"context"
	"reflect"
	"sync/atomic"
)

// DetachSimulated is like DetachNew, but spares the contexts that a goroutine outside of the bubble may need cancelled.
func (s Snapshot) DetachSimulated(root context.Context) {
	filterChildren(root, func(child context.Context) bool {
		if !s[child] && mayBeOfBubble(child) {
			return false
		}
		s.DetachSimulated(child)
		return true
	})
}

// mayBeOfBubble reports whether the cancellation of a context would close a channel of a bubble, or might stop a timer of one.
func mayBeOfBubble(ctx context.Context) bool {
	done, ok := field(ctx, "done").Interface().(*atomic.Value)
	if !ok {
		return false
	}
	if channel := done.Load(); channel != nil {
		return (*channelHeader)(reflect.ValueOf(channel).UnsafePointer()).bubble != 0
	}
	_, hasDeadline := ctx.Deadline()
	return hasDeadline
}

// A channelHeader has the layout of the start of runtime.hchan. The runtime has no call that tells the bubble of a channel.
type channelHeader struct {
	_      [3]uintptr // qcount, dataqsiz, buf
	_      [2]uint32  // elemsize, closed
	_      [8]uintptr // timer, elemtype, sendx, recvx, recvq, sendq
	bubble uintptr
}
