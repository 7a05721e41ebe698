package broadcast

import (
	"context"
	"iter"
	"time"
)

// The lock finds these by type assertion. Each transport of this module asserts at compile time that it has them.

// A Transport is one of this module: the production one, or a simulator's. Request and Reply are those of package
// redlock, which imports this one.
type Transport[Request, Reply any] interface {
	BroadcastWith(context.Context, Request, time.Duration, Options) iter.Seq[Reply]
}

// A Namer is a transport that knows the names of its nodes.
type Namer interface{ NodeName(i int) string }

// A Receiver is a redlock.Receiver of this module's transports.
type Receiver interface{ Options() *Options }

// Simulated marks the clock of package sim/bubble, which runs the production transport too. On it, the transport does
// nothing that takes real time or goroutines of its own.
type Simulated interface{ Simulated() }

// Witness is nil, unless the program has the simulator. It is given a redlock.Locker over Redis servers, and returns
// one that the caller's call for a key in a database is to go through, or nil.
var Witness func(lock any, servers, db int, key string) any

type extendedKey struct{}

// OnExtended returns a context for an extend. F is called if that moves the token's deadline and then goes on. The
// simulator would otherwise take the lease for ended if the call returns after the old deadline.
func OnExtended(ctx context.Context, f func()) context.Context {
	if ctx == nil { // the lock reports that
		return nil
	}
	return context.WithValue(ctx, extendedKey{}, f)
}

// Extended calls the function of OnExtended, if the context has one.
func Extended(ctx context.Context) {
	if f, ok := ctx.Value(extendedKey{}).(func()); ok {
		f()
	}
}
