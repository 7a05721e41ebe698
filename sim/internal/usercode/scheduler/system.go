package scheduler

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/run/simerr"
)

// A Process is what goroutines on a machine have in place of the operating system. Its methods are
// called on the goroutine concerned.
type Process interface {
	Dial(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error)
	Lookup(host string) (net.IP, error)

	// These are as in runtimehook.System.
	Listen(config *net.ListenConfig, network string, at *net.TCPAddr) (net.Conn, error)
	RawRead(b []byte, peek bool) (int, error)
	IPs() []net.IP
	Trusts(publicKey any) bool
	WantsDescriptor()
	Notify(c chan<- os.Signal, signals []os.Signal)
	StopNotify(c chan<- os.Signal)
	ResetSignals(signals []os.Signal)
	Exit(code int)
	FailsTest() (taken bool)
	UsesPath(name string, creates, writes bool)
	OwnsVariables() bool
	Environment() runtimehook.Environment
	Prints(text string) (taken bool)
	Request(ctx context.Context, from net.Addr, method, host, path string) (answered func(status int))
	Handle(ctx context.Context) (_ context.Context, finished func(panicked any))

	// Variables returns those that its goroutines see.
	Variables() Variables

	// Raise is called for a signal that the code sends to its own process.
	Raise(signal os.Signal)

	// Panicked is called after a panic that nothing has recovered. Then the goroutine ends.
	Panicked(value any)

	// Logged gets what the default logger would write. Exits is called by os.Exit, and SetsLongTimer for a timer above
	// Config.LongTimer. While they run, the goroutine is on no machine, so they have no effect on the run.
	Logged(text string)
	Exits()
	SetsLongTimer(wait int64, timer interface{ IsPending() bool })
}

// Go starts f on the machine. The caller must drive the scheduler.
func (m *Machine) Go(p Process, f func()) { m.Visit(p, func() { go f() }) }

// RunAtOnce is Go for code that an event starts. It returns when no goroutine of the machine can run any more.
func (m *Machine) RunAtOnce(p Process, f func()) {
	s := m.scheduler
	m.Go(p, f)
	s.collectFor(notifyWatcher)
	for len(m.runnable) > 0 {
		s.run(m, m.take())
		s.collectFor(notifyWatcher)
	}
}

// Visit calls f, which must not block, so that the goroutines that it starts are on the machine. The caller
// must drive the scheduler.
func (m *Machine) Visit(p Process, f func()) {
	s := m.scheduler
	s.visiting.Store(true)
	m.Join(p)
	f()
	s.kernel.Join(nil, nil, nil)
	s.visiting.Store(false)
}

// Join moves the caller to the machine, along with the goroutines and timers that it starts from now on.
func (m *Machine) Join(p Process) { m.scheduler.kernel.Join(m.kernel, &system{p, m}, p.Variables()) }

// A system has the methods that the edited standard library calls.
type system struct {
	Process
	machine *Machine
}

var _ runtimehook.System = (*system)(nil)

// Hostname stands in for os.Hostname.
func (sys *system) Hostname() string { return sys.machine.Name }

// Getpid stands in for os.Getpid. The number is above those of real processes, so a signal reaches none.
func (sys *system) Getpid() int {
	const shared = 1_000_000_000
	if sys.machine.SharesProcessID {
		return shared
	}
	return shared + 1 + sys.machine.number
}

// Signal implements runtimehook.System. A child process is real, and gets its signals.
func (sys *system) Signal(pid int, signal runtimehook.Signal) (taken bool) {
	if pid != 0 && pid != sys.Getpid() && pid != -sys.Getpid() {
		return false
	}
	sys.Raise(signal)
	return true
}

// Local implements runtimehook.System.
func (sys *system) Local(global any, create func() any) any {
	m := sys.machine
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
func (sys *system) Unsupported(what string) {
	advice := "open TCP connections in the workload, with net.Dial or a net.Dialer"
	switch {
	case what == "cgo":
		advice = "set CGO_ENABLED=0"
	case strings.Contains(what, "httptest"):
		advice = "pass its handler to simtest.HTTPHost"
	case strings.Contains(what, "synctest"):
		advice = "call time.Sleep"
	}
	sys.stop(ErrLimit, fmt.Sprintf("%s uses %s, which is not simulated; replace that part in the test, or %s",
		sys.machine.Name, what, advice))
}

// UsesLeftover ends the calling goroutine where the runtime would end the test binary.
func (sys *system) UsesLeftover(message string) {
	sys.stop(simerr.ErrOfOtherRun, fmt.Sprintf("%s uses a channel, timer or WaitGroup that was made in another run (%s). If it "+
		"belongs to a context that the test has made outside of the workload, use p.Context() in place of that context. "+
		"Otherwise a package variable has kept it, such as a library's cache of clients, which all machines and runs "+
		"share. Then pass the option simtest.OwnVariables(), and name that library in it if it is a dependency",
		sys.machine.Name, message))
}

func (sys *system) stop(kind error, what string) {
	if !sys.machine.unjudged.Load() {
		sys.machine.scheduler.fail(kind, what, string(debug.Stack()))
	}
	runtime.Goexit()
}

// Aside calls f, which must not block, while the caller is on no machine. So the mutexes, pools and random numbers that f
// uses have no effect on the run.
func Aside(f func()) {
	if m := Current(); m != nil {
		defer m.Join(CurrentProcess())
		m.scheduler.kernel.Join(nil, nil, nil)
	}
	f()
}
