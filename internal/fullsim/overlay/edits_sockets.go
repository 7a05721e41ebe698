package overlay

// onSocket runs code at the beginning of a function of package net if fd is a simulated socket.
func onSocket(file, function, fd, code string) edit {
	return after("net/"+file, "\nfunc "+function+"(...{", fd+".simulated()", code)
}

// sockets returns the edits with which machines listen, and talk to each other.
func sockets() []purpose {
	const (
		fd, tcp     = "fd_posix.go", "tcpsock_posix.go"
		interfaces  = "net/interface.go"
		isSimulated = "int(fd.Sysfd) == -2"
		placeholder = "0x7ffffff1" // runtimehook.PlaceholderDescriptor
		rawRead     = "machineSystem().(interface{ RawRead([]byte, bool) (int, error) }).RawRead"
	)
	return []purpose{{
		"A machine listens on the simulated network, and its sockets have the types that libraries expect.",
		"TestSockets", []edit{
			field("net/"+fd, "\tpfd poll.FD", "sim machineSocket"),
			entry("net/"+tcp, "(sl *sysListener) listenTCPProto", "return sl.listenOnMachine(laddr)"),
			// It would probe with a real socket.
			entry("net/mptcpsock_linux.go", "(sl *sysListener) listenMPTCP", "return sl.listenOnMachine(laddr)"),
			onSocket(tcp, "(ln *TCPListener) accept", "ln.fd", "return ln.acceptOnMachine()"),
			onSocket(tcp, "(c *TCPConn) readFrom", "c.fd", "return genericReadFrom(c, r)"), // it would splice
			onSocket(fd, "(fd *netFD) Read", "fd", "return fd.sim.Read(p)"),
			onSocket(fd, "(fd *netFD) Write", "fd", "return fd.sim.Write(p)"),
			onSocket(fd, "(fd *netFD) Close", "fd", "fd.pfd.CloseOnMachine(); return fd.sim.Close()"),
			onSocket(fd, "(fd *netFD) shutdown", "fd", "return fd.sim.Shutdown(how == syscall.SHUT_WR)"),
			onSocket(fd, "(fd *netFD) SetDeadline", "fd", "return fd.sim.SetDeadline(t)"),
			onSocket(fd, "(fd *netFD) SetReadDeadline", "fd", "return fd.sim.SetReadDeadline(t)"),
			onSocket(fd, "(fd *netFD) SetWriteDeadline", "fd", "return fd.sim.SetWriteDeadline(t)"),
			onSocket("sockopt_posix.go", "setLinger", "fd", "return fd.sim.SetLinger(sec)"),
			onSocket("writev_unix.go", "(fd *netFD) writeBuffers", "fd", "return fd.writeBuffersOnMachine(v)"),
			// Only Linux can switch edits off.
			{"net/fd_windows.go", "func (fd *netFD) writeBuffers(...{", "@ if fd.simulated() { return fd.writeBuffersOnMachine(buf) };"},
		},
	}, {
		"Other socket options do nothing, and succeed while the socket is open.",
		"TestSocketOptions", []edit{
			before("internal/poll/sockopt.go", "return syscall.SetsockoptInt(", isSimulated, "return nil"),
			before("internal/poll/fd_posix.go", "f(uintptr(fd.Sysfd))", isSimulated, "return nil"),
		},
	}, {
		"A Control function that waits for its callback gets a placeholder for a descriptor, and can set options on it.",
		"TestControlThatWaits", []edit{
			after("syscall/syscall_linux.go", "\nfunc Syscall6(...{", "a1 == "+placeholder+" && onMachine()", "return"),
			// Only Linux can switch edits off.
			{"syscall/syscall_darwin.go", "func syscall6(...{", "@ if a1 == " + placeholder + " && onMachine() { return };"},
			{"syscall/dll_windows.go", "func SyscallN(...{",
				"@ if len(args) > 0 && args[0] == " + placeholder + " && onMachine() { return };"},
		},
	}, {
		"gRPC and the health checks of pools read from the descriptor of a TCPConn.",
		"TestRawRead", []edit{
			onSocket("rawconn.go", "(c *rawConn) Read", "c.fd", "return c.fd.sim.RawRead(f)"),
			entry("syscall/syscall_unix.go", "Read", "if fd == -2 { return "+rawRead+"(p, false) }"),
			entry("syscall/syscall_unix.go", "Recvfrom", "if fd == -2 { n, err = "+rawRead+"(p, flags&MSG_PEEK != 0); return }"),
		},
	}, {
		"A socket has no descriptor to duplicate, and a report must not blame the code for that error.",
		"TestSocketFile", []edit{
			entry("net/fd_unix.go", "(fd *netFD) dup", "machineSystem().(interface{ WantsDescriptor() }).WantsDescriptor()"),
		},
	}, {
		"Replicas take their IDs from their IP or hardware addresses, and advertise them to their peers.",
		"TestInterfaces", []edit{
			entry(interfaces, "Interfaces", "return interfacesOfMachine(), nil"),
			entry(interfaces, "InterfaceByIndex", `return interfaceOfMachine(index, "")`),
			entry(interfaces, "InterfaceByName", "return interfaceOfMachine(0, name)"),
			entry(interfaces, "InterfaceAddrs", "return addrsOfMachine(machineLoopback, machineEthernet), nil"),
			entry(interfaces, "(ifi *Interface) Addrs", "if ifi != nil { return addrsOfMachine(ifi.Index), nil }"),
		},
	}, {
		"Programs have https:// addresses built in, so machines trust the certificates of simulated hosts.",
		"TestTrust", []edit{
			entry("crypto/x509/verify.go", "(c *Certificate) Verify", "opts.Roots = c.rootsOnMachine(opts.Roots)"),
		},
	}, {
		`A port with a name, as in ":http", would be looked up through cgo.`,
		"TestPortNames", []edit{
			entry("net/lookup_unix.go", "(r *Resolver) lookupPort", "return lookupPortMap(network, service)"),
		},
	}}
}

// web returns the edits of net/http.
func web(version string) []purpose {
	const transport, server, httptest = "net/http/transport.go", "net/http/server.go", "net/http/httptest/server.go"
	const outside = `machineUnsupported("a server from httptest.NewTestServer that was made outside the run")`
	pool, callsHandler := "\tpool clientConnPool", "(s *Server) serveHTTP"
	if isBefore(version, "go1.28") {
		pool, callsHandler = "\tidleLRU      connLRU", "(sh serverHandler) ServeHTTP"
	}
	return []purpose{{
		"Machines and runs share no HTTP connections or routes, and know no proxy.",
		"TestHTTPGlobals", []edit{
			field(transport, pool, "machineOwned bool"),
			entry(transport, "(t *Transport) roundTrip", "t = t.ofMachine()"),
			entry(transport, "(t *Transport) CloseIdleConnections", "t = t.ofMachine()"),
			entry(transport, "(t *Transport) CancelRequest", "t = t.ofMachine()"),
			entry(transport, "ProxyFromEnvironment", "return nil, nil"),
			entry(server, "(mux *ServeMux) registerErr", "mux = mux.forRoute(patstr, handler)"),
			entry(server, "(mux *ServeMux) findHandler", "mux = mux.forRequest(r)"),
		},
	}, {
		"Another goroutine writes a request, so only here are its line and its sender known.",
		"TestHTTPRequests", []edit{
			entry(transport, "(pc *persistConn) roundTrip", "defer pc.requestOnMachine(req.Request)(&resp)"),
		},
	}, {
		"With t.Cleanup, a test closes a server after the run in which it was, and would crash on its WaitGroup.",
		"TestHTTPTestServer", []edit{
			field(httptest, "\twg sync.WaitGroup", "ofMachine bool"),
			entry(httptest, "(s *Server) goServe", "s.ofMachine = true"),
			after(httptest, "\nfunc (s *Server) Close(...{", "s.ofMachine && !onMachine()", "return"),
		},
	}, {
		"The in-memory network of a test server is made of channels, which can't cross the border of a bubble.",
		"TestServerFromOutside", []edit{
			before(httptest, "t.Cleanup(func() {", "onMachine()", "s.ofMachine = true"),
			entry(httptest, "(s *Server) Client", "if s.t != nil && !s.ofMachine { "+outside+" }"),
			before(httptest, "return s.fakeListener.NewConn()", "onMachine() && !s.ofMachine", outside),
			before(httptest, "return tls.Client(s.fakeTLSListener.NewConn()", "onMachine() && !s.ofMachine", outside),
		},
	}, {
		"A handler works for the sender of its request. And a server recovers from its panic, which would then pass.",
		"TestHandlerPanic", []edit{entry(server, callsHandler, "defer handleOnMachine(req)()")},
	}, {
		"x/net/http2 registers its dialer and settings with a transport, and Clone leaves them out.",
		"TestRegisteredHTTP2IsKept", []edit{
			after(transport, "\nfunc (t *Transport) onceSetNextProtoDefaults(...{", "t.machineOwned",
				`t.h2Config, _ = t.altProto.Load().(map[string]RoundTripper)["http/2"].(http2ExternalTransportConfig)`),
		},
	}}
}
