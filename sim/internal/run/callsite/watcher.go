package callsite

// A Point is a place in the code, and what the code does there.
type Point struct {
	Call string // fault.AtClock or fault.AtMutex
	Place
}

// A Watcher decides what happens where the code of a machine reads the clock or locks a mutex.
type Watcher interface {
	// IsActive reports whether it wants to be told of the places with a call now.
	IsActive(call string) bool

	// Place returns that of the caller, which a hook of the runtime has called.
	Place() Place

	// Preempts is told of a place at which the caller can be preempted. Contended means that others can run already.
	Preempts(at Point, contended bool) bool

	// Ticks is told of a reading that is not the first of its instant.
	Ticks(at Point) bool

	// ReadsClock is told that the code reads the clock.
	ReadsClock()

	// Wakes is told that a timer or a message has woken a goroutine.
	Wakes()
}
