package overlay

import (
	goversion "go/version"
	"slices"
)

// versions lists the releases of Go with which the edits are tested.
var versions = []string{"go1.27", "go1.28"}

// isBefore reports whether a release of Go is older than another. A development build has no version, and is the newest.
func isBefore(version, other string) bool {
	return goversion.IsValid(version) && goversion.Compare(version, other) < 0
}

// A purpose is a group of edits with one reason.
type purpose struct {
	reason string
	test   string // in package scheduler; it fails if any one of the edits is switched off
	edits  []edit
}

// An edit replaces text that occurs exactly once in a file of the standard library. It adds no line, so
// stack traces and debuggers still match the installed source.
type edit struct {
	file string // under GOROOT/src
	at   string // "..." matches as little of a line as it can
	with string // @ stands for the text at, and $on for a condition that only the test of the edits makes false
}

// field adds a field to a struct. Nothing compiles without it, so it has no switch.
func field(file, after, declaration string) edit { return edit{file, after, "@; " + declaration} }

// imports adds an import after another. Like a field, it has no switch.
func imports(file, after, path string) edit { return field(file, `"`+after+`"`, `"`+path+`"`) }

// after runs code after a statement, or at the beginning of a block.
func after(file, at, condition, code string) edit {
	return edit{file, at, "@; if $on && " + condition + " { " + code + " };"}
}

// before runs code before a statement.
func before(file, at, condition, code string) edit {
	return edit{file, at, "if $on && " + condition + " { " + code + " }; @"}
}

// entry runs code at the beginning of a function that is called on a machine.
func entry(file, function, code string) edit {
	return after(file, "\nfunc "+function+"(...{", "onMachine()", code)
}

// stream makes a package draw from a stream of the machine where it would ask the runtime.
func stream(file, name string) edit {
	return edit{file, "runtime_rand runtime.rand\nfunc runtime_rand() uint64",
		"systemRand runtime.rand\nfunc systemRand() uint64; func runtime_rand() uint64 { " +
			"if $on && onMachine() { return machineDraw(" + name + ") }; return systemRand() }"}
}

// tryLock wraps a method such as TryLock, whose receiver is called name.
func tryLock(file, name, receiverType, method, shared string) edit {
	head, inner := "func ("+name+" *"+receiverType+") ", name+".real"+method
	return edit{file, head + method + "() bool {",
		"@ if $on && onMachine() { return tryOnMachine(" + name + ".key(), " + shared + ", " + inner + ") }; " +
			"return " + inner + "() }; " + head + "real" + method + "() bool {"}
}

// realNow renames the function time.now, where that is written in assembly.
func realNow(platform string) edit {
	return edit{"runtime/time_" + platform + ".s", "TEXT time·now", "TEXT runtime·realNow"}
}

// purposes returns all edits for a release of Go.
func purposes(version string) []purpose {
	return slices.Concat(scheduling(), clocks(), synchronization(), counters(version), randomness(), isolation(),
		leftovers(), logging(), files(), realInits(), programs(), processes(), sockets(), web(version))
}

func scheduling() []purpose {
	const proc = "runtime/proc.go"
	return []purpose{{
		"A goroutine belongs to the machine that started it, and runs only when the scheduler resumes it.",
		"TestOneGoroutineAtATime", []edit{
			field("runtime/runtime2.go", "bubble  *synctestBubble", "sim machineState"),
			field("runtime/synctest.go", "timers  timers", "sim *simulation"),
			after(proc, "newg.bubble = callergp.bubble", "newg.inheritMachine(callergp) && !parked",
				"parked, waitreason = true, waitReasonSleep"),
			after(proc, "newg := newproc1(fn, gp, pc, false, waitReasonZero)", "newg.sim.process != nil",
				"newg.bubble.sim.hold(newg); return"),
			after(proc, "\nfunc ready(...{", "machineReady(gp)", "return"),
			after(proc, "\tgp.bubble = nil", "gp.sim.process != nil", "gp.sim = machineState{}"),
		},
	}, {
		"Goroutines start with 16 KB of stack, unless there are thousands. Each run starts them anew, and growing is slow.",
		"TestStartingStackSize", []edit{
			after("runtime/stack.go", "startingStackSize = uint32(round2(...)))", "scannedStacks < 2000",
				"startingStackSize = max(startingStackSize, 16<<10)"),
		},
	}, {
		"A goroutine that spins lets others run, and time pass.",
		"TestGosched", []edit{
			entry(proc, "Gosched", "if !isRuntimeCode(sys.GetCallerPC()) { machineGosched(); return }"),
		},
	}, {
		"A goroutine that spins on memory is parked, if it may be waiting for one that is preempted.",
		"TestSpinOnMemory", []edit{
			after(proc, "\nfunc gopreempt_m(...{", "gp.bubble != nil && gp.sim.process != nil", "machineOverruns(gp)"),
		},
	}, {
		"A goroutine that polls lets others run, and is reported if it never blocks.",
		"TestPolling", []edit{
			entry("runtime/select.go", "selectgo", "machinePoll()"),
			entry("runtime/chan.go", "chanrecv", "machinePoll()"),
			entry("runtime/chan.go", "selectnbsend", "machinePoll()"),
			entry("runtime/time.go", "timeSleep", "machinePoll()"),
			entry("context/context.go", "(c *cancelCtx) Err", "machinePoll()"),
		},
	}, {
		"Time passes while a goroutine waits for a signal on a channel that is older than the run.",
		"TestGlobalSignals", []edit{entry(proc, "gopark", "reason = machineWaitReason(reason)")},
	}, {
		"A panic fails the run, not the test binary.",
		"TestPanic", []edit{before("runtime/panic.go", "preprintpanics(&p)", "onMachine()", "machinePanicked(e)")},
	}, {
		"Libraries size their pools by the number of processors.",
		"TestProcessors", []edit{
			entry("runtime/debug.go", "GOMAXPROCS", "return machineProcessors"),
			entry("runtime/debug.go", "NumCPU", "return machineProcessors"),
		},
	}}
}

func clocks() []purpose {
	const file, owned = "runtime/time.go", "t.process != nil"
	return []purpose{{
		"Package time reads the machine's clocks, whenever the test binary started.",
		"TestReadings", []edit{
			entry(file, "time_runtimeNow", "return machineNow()"),
			after("time/time.go", "mono -= startNano", "onMachine()", "mono += startNano"),
		},
	}, {
		"Libraries reach the runtime's clocks by linkname, for speed.",
		"TestLinknamedClocks", []edit{
			// A platform has only one of these two, so they have no switch.
			{"runtime/timestub.go", "func time_now(...{", "@ if onMachine() { return machineNow() };"},
			{"runtime/timeasm.go", "func time_now() (sec int64, nsec int32, mono int64)",
				"@ { if onMachine() { return machineNow() }; return realNow() }; func realNow() (int64, int32, int64)"},
			realNow("linux_amd64"), realNow("windows_386"), realNow("windows_amd64"), realNow("windows_arm64"),
			entry("runtime/time_nofake.go", "nanotime", "if mono, ok := machineNanotime(sys.GetCallerPC()); ok { return mono }"),
			{"runtime/time_nofake.go", `import "unsafe"`, `@; import "internal/runtime/sys"`},
		},
	}, {
		"A timer counts in the monotonic clock of its machine, and fires on that machine.",
		"TestTimers", []edit{
			field(file, "\tperiod int64", "process *machineProcess"),
			after(file, "\nfunc (t *timer) modify(...{", "t.isFake", "when = t.onMachineClock(when)"),
			after(file, "\nfunc (t *timer) maybeAdd(...{", owned, "t.process.addTimer(t); return"),
			// Only the scheduler fires timers from the heap, even those that are due at once.
			{file, "when <= bubble.now", "@ && !($on && " + owned + ")"},
			after(file, "now = getg().bubble.now", owned, "now = t.process.mono"),
			after(file, "gp.bubble = bubble", "true", "gp.sim.process = t.process"),
		},
	}}
}

func synchronization() []purpose {
	const mutex, rw, pool = "sync/mutex.go", "sync/rwmutex.go", "sync/pool.go"
	return []purpose{{
		"Time passes while a goroutine waits for a mutex that another of the simulation holds.",
		"TestMutexes", []edit{
			entry(mutex, "(m *Mutex) Lock", "machineClaim(m.key(), false, true)"),
			entry(mutex, "(m *Mutex) Unlock", "machineRelease(m.key())"),
			entry(rw, "(rw *RWMutex) Lock", "machineClaim(rw.key(), false, true)"),
			entry(rw, "(rw *RWMutex) Unlock", "machineRelease(rw.key())"),
			entry(rw, "(rw *RWMutex) RLock", "machineClaim(rw.key(), true, true)"),
			entry(rw, "(rw *RWMutex) RUnlock", "machineRelease(rw.key())"),
			tryLock(mutex, "m", "Mutex", "TryLock", "false"),
			tryLock(rw, "rw", "RWMutex", "TryLock", "false"),
			tryLock(rw, "rw", "RWMutex", "TryRLock", "true"),
		},
	}, {
		"A pool carries no timer or channel from one machine or run to another.",
		"TestPool", []edit{
			entry(pool, "(p *Pool) Put", "machinePoolPut(unsafe.Pointer(p), x); return"),
			entry(pool, "(p *Pool) Get", "return machinePoolGet(unsafe.Pointer(p), p.New)"),
		},
	}}
}

func counters(version string) []purpose {
	const counter = "sync/counter.go"
	if isBefore(version, "go1.28") {
		return nil
	}
	return []purpose{{
		"A sync.Counter does not depend on the real processor that runs a goroutine.",
		"TestCounter", []edit{
			field(counter, "\tcache stripe", "ofMachines atomic.Uint64"),
			entry(counter, "(c *Counter[T]) Add", "c.addOnMachine(delta); return"),
			after(counter, "var sum T", "true", "sum = c.sumOfMachines()"),
		},
	}}
}

func randomness() []purpose {
	const random, context = "runtime/rand.go", "context/context.go"
	const hashKeys, maphash = "internal/runtime/maps/runtime_alg.go", "hash/maphash/maphash.go"
	return []purpose{{
		"The seed decides selects and random numbers.",
		"TestSeedDecides", []edit{
			after("runtime/select.go", "j := cheaprandn(uint32(norder + 1))", "onMachine()",
				"j = uint32(machineDraw(streamSelect) % uint64(norder+1))"),
			stream("math/rand/rand.go", "streamMath"),
			stream("math/rand/v2/rand.go", "streamMath"),
			stream(maphash, "streamHashes"),
			stream("os/tempfile.go", "streamFiles"),
			entry("crypto/internal/sysrand/rand.go", "Read",
				"for i := range b { b[i] = byte(machineDraw(streamCrypto)) }; return"),
			entry(random, "legacy_fastrand", "return uint32(machineDraw(streamHashes))"),
			entry(random, "legacy_fastrandn", "return uint32(machineDraw(streamHashes) >> 32 * uint64(n) >> 32)"),
			entry(random, "legacy_fastrand64", "return machineDraw(streamHashes)"),
		},
	}, {
		"The seed decides where an iteration over a map begins.",
		"TestSeedDecides", []edit{
			after("internal/runtime/maps/table.go", "it.dirOffset = rand()", "true",
				"it.entryOffset = machineMapOffset(); it.dirOffset = it.entryOffset >> 32"),
		},
	}, {
		"A map has the same layout in every process, also if it is older than the run.",
		"TestSameInAnotherProcess", []edit{
			after(hashKeys, "key[i] = bootstrapRand()", "true", "key[i] = machineMix(0, uint64(i))"),
			after(hashKeys, "hashkey[i] = uintptr(bootstrapRand())", "true",
				"hashkey[i] = uintptr(machineMix(0, uint64(i)))"),
			after(random, "\nfunc maps_rand(...{", "true", "return machineHashSeed"),
			entry(random, "rand", "return machineHashSeed"), // the compiler seeds maps on the stack with it
			after("internal/sync/hashtriemap.go", "ht.seed = uintptr(runtime_rand())", "true", "ht.seed = 1"),
		},
	}, {
		"A select starts its timers in the order of its channels, which must not depend on their addresses.",
		"TestTimersOfOneSelect", []edit{
			field("runtime/chan.go", "bubble   *synctestBubble", "born uintptr"),
			{"runtime/chan.go", "c.elemtype = elem", "@; c.born = channelBirths.Add(1)"},
			after("runtime/select.go", "\nfunc (c *hchan) sortkey(...{", "true", "return c.born"),
		},
	}, {
		"A context keeps its children in a map with pointer keys, but must cancel them in a reproducible order.",
		"TestContextOrder", []edit{
			field(context, "children map[canceler]struct{}", "born uint64"),
			after(context, "\nfunc (c *cancelCtx) propagateCancel(...{", "true", "c.born = births.Add(1)"),
			{context, "child := range c.children", "_, child := range inOrder(c.children, $on)"},
		},
	}}
}

func isolation() []purpose {
	const (
		lookup = "net/lookup.go"
		opens  = `machineUnsupported(mode + " on a real " + net + " socket")`
		uses   = `machineUnsupported("a real socket that was opened outside the run")`
	)
	return []purpose{{
		"A machine dials the simulated network.",
		"TestDial", []edit{
			entry("net/dial.go", "(d *Dialer) DialContext", "return d.dialOnMachine(ctx, network, address)"),
		},
	}, {
		"A machine asks no real resolver.",
		"TestResolver", []edit{
			entry(lookup, "(r *Resolver) lookupIPAddr", "return lookupIPOnMachine(host)"),
			entry(lookup, "(r *Resolver) LookupHost", "return lookupHostOnMachine(host)"),
			entry(lookup, "(r *Resolver) LookupCNAME", `return "", noSimulatedRecord(host)`),
			entry(lookup, "(r *Resolver) LookupSRV", `return "", nil, noSimulatedRecord(name)`),
			entry(lookup, "(r *Resolver) LookupMX", "return nil, noSimulatedRecord(name)"),
			entry(lookup, "(r *Resolver) LookupNS", "return nil, noSimulatedRecord(name)"),
			entry(lookup, "(r *Resolver) LookupTXT", "return nil, noSimulatedRecord(name)"),
			entry(lookup, "(r *Resolver) LookupAddr", "return nil, noSimulatedRecord(addr)"),
		},
	}, {
		"Every other way to a socket is a limit of the simulator.",
		"TestRealSockets", []edit{
			entry("net/ipsock_posix.go", "internetSocket", opens),
			entry("net/unixsock_posix.go", "unixSocket", opens),
			entry("net/net.go", "(c *conn) ok", "if c == nil || !c.fd.simulated() { "+uses+" }"),
			entry("net/tcpsock_posix.go", "(ln *TCPListener) ok", "if ln == nil || !ln.fd.simulated() { "+uses+" }"),
			entry("net/unixsock.go", "(ln *UnixListener) ok", uses),
			// Other domains, such as netlink, stay open.
			entry("syscall/syscall_unix.go", "Socket",
				`if domain == AF_INET || domain == AF_INET6 || domain == AF_UNIX { machineUnsupported("syscall.Socket") }`),
		},
	}, {
		"A machine gets no real signals, which come from outside the bubble, but those of its shutdown.",
		"TestSignals", []edit{
			entry("os/signal/signal.go", "Notify", "machineSystem().(machineSignals).Notify(c, sig); return"),
			entry("os/signal/signal.go", "Stop", "machineSystem().(machineSignals).StopNotify(c); return"),
			entry("os/signal/signal.go", "Reset", "machineSystem().(machineSignals).ResetSignals(sig); return"),
			entry("os/signal/signal.go", "Ignore", "ignoreOnMachine(sig); return"),
		},
	}, {
		"A signal that code sends to its own process goes to its program.",
		"TestSignalToItself", []edit{
			entry("os/exec.go", "(p *Process) Signal", "if p.signalOnMachine(sig) { return nil }"),
			after("syscall/syscall_linux.go", "\nfunc RawSyscall(...{", "trap == SYS_KILL && onMachine()",
				"if signalOnMachine(int(a1), Signal(a2)) { return }"),
			after("syscall/syscall_linux.go", "\nfunc RawSyscall(...{", "trap == SYS_TGKILL && onMachine()",
				"if signalOnMachine(int(a1), Signal(a3)) { return }"),
			// Only Linux can switch edits off.
			{"syscall/syscall_darwin.go", "func Kill(...{", "@ if onMachine() && signalOnMachine(pid, signum) { return nil };"},
		},
	}, {
		"Finalizers and cleanups run outside the bubble, and would crash the test binary on its channels.",
		"TestNoFinalizers", []edit{
			entry("runtime/mfinal.go", "SetFinalizer", "if finalizer != nil { return }"),
			before("runtime/mcleanup.go", "if debug.sbrk != 0 {", "onMachine()", "return Cleanup{}"),
		},
	}, {
		"Services tell their instances apart by host name and process ID.",
		"TestIdentity", []edit{
			entry("os/sys.go", "Hostname", "return machineSystem().(interface{ Hostname() string }).Hostname(), nil"),
			entry("os/exec.go", "Getpid", "return machineSystem().(interface{ Getpid() int }).Getpid()"),
		},
	}, {
		"The scheduler holds the other goroutines of the bubble, so a wait for them would hang.",
		"TestSynctestWait", []edit{
			entry("testing/synctest/synctest.go", "Wait", `machineUnsupported("synctest.Sleep or synctest.Wait")`),
		},
	}, {
		"C code has its own clocks, threads and sockets.",
		"TestCgo", []edit{entry("runtime/cgocall.go", "cgocall", `if cgocallIsForC { machineUnsupported("cgo") }`)},
	}}
}

func leftovers() []purpose {
	return []purpose{{
		"A goroutine that is left at the end does not keep its run in memory.",
		"TestDiscard", []edit{after("runtime/proc.go", "mcall(park_m)", "gp.sim.discarded", "machineDiscarded()")},
	}, {
		"A channel that an earlier run has left in a package variable fails the run, not the test binary.",
		"TestLeftoverChannel", []edit{
			after("runtime/panic.go", "\nfunc fatal(...{", "onMachine() && mayPark(getg())", "machineFatal(s)"),
		},
	}}
}

func files() []purpose {
	const linux, failed = "syscall/syscall_linux.go", "err != 0 && onMachine()"
	return []purpose{{
		// This comes after the other edit of the function, so its code comes first.
		"A file that nothing can reach after a run is closed.",
		"TestFilesAreClosed", []edit{entry("runtime/mfinal.go", "SetFinalizer", "machineNoteFile(obj, finalizer)")},
	}, {
		"A descriptor that code only wraps may be the test's, as standard error is, so it stays open.",
		"TestWrappedDescriptorStaysOpen", []edit{entry("os/file.go", "NewFile",
			"f := newFileFromNewFile(fd, name); if f != nil { runtime.SetFinalizer(f.file, nil) }; return f")},
	}, {
		"Machines share the real disk, so the simulator is told which paths each uses.",
		"TestPathsAreNoted", []edit{
			entry("os/file.go", "OpenFile", "usesPathOnMachine(name, flag&O_CREATE != 0)"),
			entry("os/file.go", "openDir", "usesPathOnMachine(name, false)"),
			entry("os/file.go", "Mkdir", "usesPathOnMachine(name, true)"),
			entry("os/file.go", "Rename", "usesPathOnMachine(newpath, true)"),
			entry("os/stat.go", "Stat", "usesPathOnMachine(name, false)"),
			entry("os/stat.go", "Lstat", "usesPathOnMachine(name, false)"),
		},
	}, {
		"Code takes a lack of real descriptors or disk space for an outage, does nothing, and would pass.",
		"TestRealLimits", []edit{
			after(linux, "r1, r2, err = RawSyscall6(trap, a1, a2, a3, 0, 0, 0)\n\truntime_exitsyscall()", failed,
				"failsOnMachine(err, a1)"),
			after(linux, "r1, r2, err = RawSyscall6(trap, a1, a2, a3, a4, a5, a6)\n\truntime_exitsyscall()", failed,
				"failsOnMachine(err, a1)"),
			// On Linux, this adds only the calls that don't block, such as that of os.Pipe. Elsewhere it sees all.
			entry("syscall/syscall_unix.go", "errnoErr",
				`if runtime.GOOS != "linux" || e == EMFILE || e == ENFILE { failsOnMachine(e, ^uintptr(0)) }`),
		},
	}}
}

func realInits() []purpose {
	return []purpose{{
		"Users expect an init function to run only in the simulation, so they are told if it ends the test binary.",
		"TestRealInit", []edit{
			after("runtime/proc.go", "\nfunc os_beforeExit(...{", "true", `machineExplainInit("exits")`),
			before("runtime/panic.go", "preprintpanics(&p)", "true", `machineExplainInit("panics")`),
		},
	}}
}

func logging() []purpose {
	return []purpose{{
		"What a machine logs goes into the trace, unless the default logger has been given another writer.",
		"TestDefaultLogger", []edit{
			before("log/log.go", "_, err := l.out.Write(*buf)", "l == std && l.out == firstOutput && onMachine()",
				"logOnMachine(*buf, now, prefix, flag, file, line); return nil"),
		},
	}, {
		"os.Exit may end only its program. Otherwise there will be no trace, so the last lines are printed.",
		"TestExit", []edit{
			entry("os/proc.go", "Exit", "machineSystem().(interface{ Exit(int) }).Exit(code); machineExits()"),
		},
	}, {
		"t.Errorf must not fail the test in a run whose failure is excused.",
		"TestFailOnAMachine", []edit{
			entry("testing/testing.go", "(c *common) Fail",
				"if s, ok := machineSystem().(interface{ FailsTest() bool }); ok && s.FailsTest() { return }"),
		},
	}}
}
