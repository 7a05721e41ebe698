package simhook

import "context"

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
