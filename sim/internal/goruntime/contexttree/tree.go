// Package contexttree keeps a test's contexts from killing the test binary when simulated code uses them.
//
// Say that a workload calls context.WithCancel(rt.Context()), and hangs. The new context has a channel of the run's synctest
// bubble. Rapid later cancels the parent, which closes that channel from outside the bubble, and the runtime ends the process
// before the hang is reported. So the child must be taken from its parent first. Package context has no call for that, and this
// package uses five of its private fields, and one of a channel. If they change, its tests fail.
package contexttree

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
)

// A Snapshot is a context and all contexts that were derived from it at one moment.
type Snapshot map[context.Context]bool

// Take must be called outside of a bubble. It also makes the Done channel of each context, which would otherwise belong to the
// first bubble that asks for it.
func Take(root context.Context) Snapshot {
	s := Snapshot{}
	s.add(root)
	return s
}

func (s Snapshot) add(ctx context.Context) {
	ctx.Done()
	s[ctx] = true
	filterChildren(ctx, func(child context.Context) bool {
		s.add(child)
		return true
	})
}

// DetachAfterFuncs keeps the end of root from calling the functions that were passed to context.AfterFunc since the
// snapshot. It does not look below a new context: DetachSimulated detaches such a context as a whole if a bubble has
// used it, and otherwise its functions belong to a fixture.
func (s Snapshot) DetachAfterFuncs(root context.Context) {
	filterChildren(root, func(child context.Context) bool {
		if s[child] {
			s.DetachAfterFuncs(child)
		}
		_, isAfterFunc := field(child, "f").Interface().(*func())
		return s[child] || !isAfterFunc
	})
}

// AbandonWaiters gives a context a new Done channel, so that its end wakes no goroutine which waits for it now.
func AbandonWaiters(ctx context.Context) {
	if done, ok := field(ctx, "done").Interface().(*atomic.Value); ok && ctx.Err() == nil {
		done.Store(make(chan struct{}))
	}
}

// filterChildren removes the children of a context that keep rejects. Like a cancellation, it locks a parent before its children.
func filterChildren(ctx context.Context, keep func(child context.Context) bool) {
	mu, hasMutex := field(ctx, "mu").Interface().(*sync.Mutex)
	children := field(ctx, "children").Elem()
	if !hasMutex || children.Kind() != reflect.Map {
		return
	}
	mu.Lock()
	defer mu.Unlock()
	for _, key := range children.MapKeys() {
		child, ok := key.Interface().(context.Context)
		if ok && !keep(child) {
			children.SetMapIndex(key, reflect.Value{})
		}
	}
}

// field returns a pointer to a private field of a context, or to an empty struct if it has no such field.
func field(ctx context.Context, name string) reflect.Value {
	if v := reflect.Indirect(reflect.ValueOf(ctx)); v.Kind() == reflect.Struct {
		if f := v.FieldByName(name); f.CanAddr() {
			return reflect.NewAt(f.Type(), f.Addr().UnsafePointer())
		}
	}
	return reflect.ValueOf(&struct{}{})
}
