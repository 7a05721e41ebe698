package callsite

// A Point is a call site, and what the code does there.
type Point struct {
	Call string // fault.AtClock or fault.AtMutex
	Site
}

// A Watcher decides what happens where the code of a machine reads the clock or locks a mutex.
type Watcher interface {
	// IsActive reports whether it wants to be notified of the call sites of a kind of call now.
	IsActive(call string) bool

	// Site returns that of the caller, which a hook of the runtime has called.
	Site() Site

	// Preempts is notified of a call site at which the caller can be preempted. Contended means that others can run already.
	Preempts(at Point, contended bool) bool

	// Ticks is notified of a reading that is not the first of its instant.
	Ticks(at Point) bool

	// ReadsClock is notified that the code reads the clock.
	ReadsClock()

	// Wakes is notified that a timer or a message has woken a goroutine.
	Wakes()
}
