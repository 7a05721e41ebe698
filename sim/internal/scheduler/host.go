package scheduler

import (
	"context"
	"driftlock/internal/overlay/hooks"
	"fmt"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"time"
)

// A Process is what goroutines on a machine have in place of the operating system. Its methods are
// called on the goroutine concerned.
type Process interface {
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	Lookup(host string) (net.IP, error)

	// These are as in hooks.Host.
	Listen(at *net.TCPAddr) (net.Conn, error)
	RawRead(b []byte, peek bool) (int, error)
	Notify(c chan<- os.Signal, signals []os.Signal)
	StopNotify(c chan<- os.Signal)
	ExitIfAsked()
	Request(ctx context.Context, from net.Addr, method, host, path string) (answered func(status int))
	Handle(ctx context.Context) (_ context.Context, finished func(panicked any))

	// Panicked is called after a panic that nothing has recovered. Then the goroutine ends.
	Panicked(value any)

	// Logged gets what the default logger would write. Exits is called by os.Exit. While they run, the goroutine is on
	// no machine, so they have no effect on the run.
	Logged(text string)
	Exits()
}

// Go starts f on the machine. The caller must drive the scheduler.
func (m *Machine) Go(p Process, f func()) { m.Visit(p, func() { go f() }) }

// Visit calls f, which must not block, so that the goroutines that it starts are on the machine. The caller
// must drive the scheduler.
func (m *Machine) Visit(p Process, f func()) {
	s := m.scheduler
	s.visiting.Store(true)
	m.Join(p)
	f()
	s.kernel.Join(nil, nil)
	s.visiting.Store(false)
}

// Join moves the caller to the machine, along with the goroutines and timers that it starts from now on.
func (m *Machine) Join(p Process) { m.scheduler.kernel.Join(m.kernel, &host{p, m}) }

// A host has the methods that the edited standard library calls.
type host struct {
	Process
	machine *Machine
}

var _ hooks.Host = (*host)(nil)

// Hostname stands in for os.Hostname.
func (h *host) Hostname() string { return h.machine.Name }

// Getpid stands in for os.Getpid. The number is above those of real processes, so a signal reaches none.
func (h *host) Getpid() int { return 1_000_000_001 + h.machine.number }

// Local implements hooks.Host.
func (h *host) Local(global any, create func() any) any {
	m := h.machine
	if m.scheduler.Acquire(); m.locals[global] != nil {
		return m.locals[global]
	}
	own := create()
	if m.scheduler.Acquire(); m.locals == nil {
		m.locals = map[any]any{}
	}
	if m.locals[global] == nil { // create may have let another goroutine run
		m.locals[global] = own
	}
	return m.locals[global]
}

// Unsupported ends the calling goroutine before it does something that is not simulated.
func (h *host) Unsupported(what string) {
	h.stop(ErrLimit, fmt.Sprintf("%s uses %s, which is not simulated; replace that part in the test", h.machine.Name, what))
}

// UsesLeftover ends the calling goroutine where the runtime would end the test binary.
func (h *host) UsesLeftover(message string) {
	h.stop(ErrLimit, fmt.Sprintf("%s uses a channel, timer or WaitGroup that was made in another run (%s). A package "+
		"variable has kept it, such as a library's cache of clients: all machines and runs share those. Make the "+
		"client in the workload with a constructor that caches nothing, or empty the cache in p.Cleanup",
		h.machine.Name, message))
}

// maxPolls is how often a goroutine may use a channel, a mutex, a context or the clock without blocking.
const maxPolls = 5_000_000

// Polls is called now and then while a goroutine does so. It stands in for preemption.
func (h *host) Polls(inARow int, holdsMutex bool) {
	if h.machine.scheduler.visiting.Load() {
		return
	}
	if inARow >= maxPolls || h.machine.unjudged.Load() && !holdsMutex {
		h.stop(ErrStandstill, fmt.Sprintf("%s polled %d times without blocking; let the loop sleep",
			h.machine.Name, maxPolls))
	}
	if !holdsMutex { // the goroutine that drives the scheduler may need it
		h.machine.scheduler.kernel.Yield()
	}
}

func (h *host) stop(kind error, what string) {
	if !h.machine.unjudged.Load() {
		h.machine.scheduler.fail(kind, what, string(debug.Stack()))
	}
	runtime.Goexit()
}

// freeYields is how many calls of runtime.Gosched in a row take no time.
const freeYields = 1000

// Gosched lets others run. A goroutine that goes on spinning may be waiting for a timer or a reply, so
// its nth call takes n ns: a spin of one second needs 45,000 calls, and one of a minute 350,000.
func (h *host) Gosched(inARow int) {
	if inARow <= freeYields {
		h.machine.scheduler.kernel.Yield()
		return
	}
	time.Sleep(time.Duration(inARow))
}
