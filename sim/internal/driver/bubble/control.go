package bubble

import (
	"sync"
	"syscall"
	"time"

	"driftlock/internal/runtimehook"
)

// withRawConn calls the Control function of a Dialer or ListenConfig.
func withRawConn(control func(syscall.RawConn) error) error {
	var c unconnected
	defer c.dropCallbacks()
	return control(&c)
}

// unconnected is the syscall.RawConn of a Control function. It has no descriptor, and a callback may need a real one. So
// it skips the callback, unless the Control function blocks, as it does when it waits for the callback's result.
type unconnected struct {
	mu        sync.Mutex
	callbacks []*time.Timer
	isDropped bool
}

func (c *unconnected) Control(callback func(uintptr)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isDropped {
		return nil
	}
	delay := time.Duration(len(c.callbacks)+1) * time.Microsecond // which keeps the callbacks in order
	timer := time.AfterFunc(delay, func() { callback(runtimehook.PlaceholderDescriptor) })
	c.callbacks = append(c.callbacks, timer)
	return nil
}

func (*unconnected) Read(func(uintptr) bool) error  { return nil }
func (*unconnected) Write(func(uintptr) bool) error { return nil }

func (c *unconnected) dropCallbacks() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isDropped = true
	for _, timer := range c.callbacks {
		timer.Stop()
	}
}
