// Package runtimehook declares the contract between the standard library, as package overlay edits it, and the scheduler of
// simulated machines. The standard library cannot import it, so each side finds the other by a type assertion.
package runtimehook

import (
	"context"
	"net"
	"os"
	"runtime"
	"time"
)

// protocol is the version of the interfaces in this file. The replay command may be of another version of
// Driftlock than the test. Raise it, here and in the overlay, whenever they change.
const protocol = 11

// PlaceholderDescriptor is no real descriptor. On a machine, setting a socket option on it succeeds without any effect.
const PlaceholderDescriptor = 0x7ffffff1

// Runtime is nil in an ordinary build. The overlay adds these methods to a type of package runtime. Add none to
// the list: an older overlay would then be taken for none at all, and not be refused.
var Runtime, _ = any(new(runtime.Frames)).(interface {
	MachineProtocol() int
	MachineSystem() any // what was given to Join, or nil
	NewSimulation() any // the Kernel of the caller's bubble

	// MachinePackages visits the packages that the wrapper of the compiler has seen, in the order of their
	// initialization. The lists have pointers to variables. Initialize expects the first to be zero, and leaves the
	// others alone. With a problem, the package could not be prepared.
	MachinePackages(visit func(path string, standard bool, problem string, zeroed, copied []any, initialize func()))

	// HoldGoroutines stops those that descend from the real initialization of some of these packages, until the next call.
	HoldGoroutines(packages []bool)
})

// Enabled reports whether this binary was built with the overlay, as "replay test" does.
func Enabled() bool { return Runtime != nil }

// Compatible reports whether the overlay is of this version of the contract. It must be Enabled.
func Compatible() bool { return Runtime.MachineProtocol() == protocol }

// CloseFiles closes the files that earlier simulations have left open, if nothing can reach them. The overlay must be
// Compatible, the caller outside a bubble, and no goroutines held.
func CloseFiles() { Runtime.(interface{ CloseFiles() }).CloseFiles() }

// Goroutine returns the number that the caller has in stack traces, or 0 if the runtime does not tell it.
func Goroutine() uint64 {
	if r, hasID := Runtime.(interface{ GoroutineID() uint64 }); hasID {
		return r.GoroutineID()
	}
	return 0
}

// A Kernel is the runtime's side of a scheduler. An id is the number of a goroutine in stack traces.
type Kernel interface {
	// NewMachine returns a Machine.
	NewMachine(number int, seed uint64) any
	// Join moves the caller to a machine, or to none. The runtime calls the methods of system, a System. The caller
	// sees the values of variables, a result of NewVariables, or those of the test if that is nil.
	Join(machine, system, variables any)
	// SetVariables gives the variables of the last call the values of the test again. Then it takes pointers to those
	// that programs may have for themselves from now on.
	SetVariables(variables []any, copied int)
	// NewVariables returns those of a new program. So many of them as are copied have the test's values, and the others are zero.
	NewVariables() any
	// TakeWoken returns a goroutine that has become runnable, or the handle 0.
	TakeWoken() (handle uintptr, machine int, rank, id uint64)
	// Resume runs such a goroutine, and returns when all goroutines of the bubble are blocked.
	Resume(handle uintptr)
	// Yield parks the caller as runnable.
	Yield()
	// LimitSteps makes a goroutine yield when it has run for so long in real time. 0 is no limit.
	LimitSteps(nanoseconds int64)
	// Overran reports whether one has had to, since the last call of LimitSteps.
	Overran() bool
	// Busy reports whether another goroutine of the bubble may be running.
	Busy() bool
	// Acquire tells the race detector that the caller comes after all goroutines that are blocked.
	Acquire()
	// Skip sets the bubble's time, unless a timer that belongs to no machine is due by then.
	Skip(unixNano int64) bool
	// Disturbed returns a goroutine that was woken from outside the bubble, or 0.
	Disturbed() (id uint64)
	// Contended visits each goroutine that waits for a mutex, with its machine and that of the holder.
	Contended(visit func(waiter, holder int, id uint64))
	// Goroutines visits each goroutine that has not ended, with its go statement, and whether it is blocked in a channel send.
	Goroutines(visit func(machine int, id uint64, createdAt uintptr, sends bool))
	// Discard ends those goroutines, without their deferred calls. It is the last use of the kernel.
	Discard()
}

// A Machine is the runtime's side of a simulated machine.
type Machine interface {
	SetClocks(wall, mono int64)
	NextTimer() (mono int64) // 0: none; it may be too early
	RunTimers()              // those that are due

	// WatchTimers makes the machine tell its System of each timer that is set for longer than that.
	WatchTimers(longerThan int64)

	// WatchCode makes it call System.ReadsClock and System.PreemptsAtMutex. DelayTimers adds to the wait of each timer that is
	// set from now on.
	WatchCode()
	DelayTimers(by int64)

	// SetProgram says which program runs on the machine, from 1. Only then is System.SwitchesAt called, are generators
	// from before the run replaced, and do the times that it reads have a Zone.
	SetProgram(program int)
}

// A Zone is a *time.Location. Times whose zones are of two different programs compare by their wall clocks.
type Zone interface {
	InProgram(program int) *time.Location // a stand-in, only for a time with a monotonic reading
	Program() int                         // of a stand-in, or else 0
}

// A System is what the standard library calls in place of the operating system, on the goroutine concerned.
type System interface {
	// Dial and Listen call the Control function of their dialer or configuration. Ctx has the dialer's deadline.
	Dial(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error)
	Listen(config *net.ListenConfig, network string, at *net.TCPAddr) (net.Conn, error) // a Socket

	Lookup(host string) (net.IP, error)
	RawRead(b []byte, peek bool) (int, error) // in place of a system call on RawFD
	IPs() []net.IP                            // of the machine's network interface
	Trusts(publicKey any) bool                // is a certificate with this key valid without a root?
	Hostname() string
	Getpid() int
	Notify(c chan<- os.Signal, signals []os.Signal)
	StopNotify(c chan<- os.Signal)
	ResetSignals(signals []os.Signal)
	Signal(pid int, signal Signal) (taken bool) // 0 stands for the real process; if it is not taken, it is really sent
	Exit(code int)                              // if it returns, the test binary exits

	// FailsTest is called by the method Fail of a testing.T, which does nothing if the failure is taken.
	FailsTest() (taken bool)

	// WantsDescriptor is called before the method File of a Socket fails.
	WantsDescriptor()

	// CallFails is notified of the error of a real system call, with its first argument if that is known.
	CallFails(err error, fd uintptr)

	// UsesPath is notified of each path that package os opens, looks up or creates. Writes is true for a call that
	// would create the path if it were missing.
	UsesPath(name string, creates, writes bool)

	// These are for a program with variables of its own. Any other answers nil and false.
	OwnsVariables() bool
	Environment() Environment

	Prints(text string) (taken bool) // to standard output or standard error

	// Local returns the machine's own instance of a global value, which create makes when it first asks.
	Local(global any, create func() any) any
	// Request is called before an HTTP/1 request goes out from a local address. Answered may be nil.
	Request(ctx context.Context, from net.Addr, method, host, path string) (answered func(status int))
	// Handle is called before a handler, which gets the context that it returns. Finished is called afterwards, and
	// before net/http recovers from a panic.
	Handle(ctx context.Context) (_ context.Context, finished func(panicked any))

	Panicked(value any)
	Unsupported(what string)
	// While it answers that the goroutine spins, it is called far more often.
	Polls(inARow int, holdsMutex, readsClock bool) (spins bool)
	Gosched(inARow int)
	UsesLeftover(message string) // in place of a fatal error about another bubble; it must not return

	// While these run, the goroutine is on no machine. They must not wait for another goroutine of the run.
	SwitchesAt(pc uintptr) bool                                    // may others run before the call that returns to pc locks a mutex?
	PreemptsAtMutex() bool                                         // must they? The caller holds none
	ReadsClock(holdsMutex bool) (ahead int64, preempts bool)       // ahead is added to the reading
	Logged(text string)                                            // in place of a write of the default logger
	Exits()                                                        // os.Exit was called
	SetsLongTimer(wait int64, timer interface{ IsPending() bool }) // see Machine.WatchTimers
}

// A Signal is an os.Signal, which package syscall cannot name.
type Signal = interface {
	String() string
	Signal()
}

// An Environment has the environment variables of a program.
type Environment = interface {
	Lookup(key string) (string, bool)
	Set(key, value string)
	Unset(key string)
	Clear()
	List() []string // as os.Environ
}

// A Socket is a simulated TCP socket, which listens or is connected. Package net makes a TCPListener or a TCPConn of
// it, also if System.Dial returns one, and wraps its errors.
type Socket interface {
	net.Conn
	Accept() (net.Conn, error) // a Socket
	Shutdown(write bool) error
	SetLinger(seconds int) error
	RawRead(try func(fd uintptr) bool) error // as syscall.RawConn's Read, with RawFD
}

// RawFD is -2, which no file has. It stands for the Socket whose RawRead is running.
const RawFD = ^uintptr(1)
