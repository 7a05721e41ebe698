// Not simulated: a path only saves the time of finding a stack.

package callsite

import "runtime"

// A Path is the return addresses of a goroutine. Goroutines with the same path have the same Stack.
type Path [len(Stack{}) + 24]uintptr // the handshake of go-redis is deeper than a Stack

// unwinder is nil in an ordinary build. Package overlay adds its method to the runtime.
var unwinder, _ = any(new(runtime.Frames)).(interface{ ReturnAddresses(pcs []uintptr) bool })

// Find sets the path to that of the caller, and reports whether it could. One that fills the array may be that of
// several stacks.
func (p *Path) Find() bool {
	*p = Path{}
	return unwinder != nil && unwinder.ReturnAddresses(p[:]) && p[len(p)-1] == 0
}

func (p *Path) hash() (h uintptr) {
	for _, pc := range p {
		h = 31*h + pc
	}
	return h
}
