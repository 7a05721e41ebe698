package scheduler

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/fstest"
	"time"
)

// A pipeListener accepts one connection.
type pipeListener struct {
	mockSocket
	conn net.Conn
}

func (l *pipeListener) Addr() net.Addr { return l.LocalAddr() }
func (l *pipeListener) Close() error   { return nil }

func (l *pipeListener) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		return nil, io.EOF
	}
	return conn, nil
}

// webComputer returns one whose dials reach a handler through a pipe. Its notes tell when the pipes are closed.
func webComputer(handler http.HandlerFunc) *computer {
	c := &computer{discards: true}
	c.dial = func() net.Conn {
		near, far := net.Pipe()
		server := &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)}
		server.ConnState = func(_ net.Conn, state http.ConnState) {
			if state == http.StateNew || state == http.StateClosed {
				c.note("%v", state)
			}
		}
		go server.Serve(&pipeListener{conn: far})
		return near
	}
	return c
}

func get(transport *http.Transport, url string) {
	if resp, err := (&http.Client{Transport: transport}).Get(url); err == nil {
		resp.Body.Close()
	}
	time.Sleep(time.Second)
}

func TestHTTPRequests(t *testing.T) {
	for _, call := range []string{"GET store.invalid/x", "status 404"} {
		n := countCalls(t, webComputer(http.NotFound), call, func() { get(new(http.Transport), "http://store.invalid/x") })
		equal(t, call, n, 1)
	}
}

func TestHandlerPanic(t *testing.T) {
	for value, want := range map[error]int{io.EOF: 1, http.ErrAbortHandler: 0} {
		c := webComputer(func(http.ResponseWriter, *http.Request) { panic(value) })
		equal(t, "reports", countCalls(t, c, "panic ", func() { get(new(http.Transport), "http://store.invalid") }), want)
	}
}

func TestHTTPGlobals(t *testing.T) {
	t.Setenv("HTTP_PROXY", "http://proxy.invalid")
	t.Setenv("GODEBUG", "httptransportcancelrequest=1") // from Go 1.28 on, CancelRequest does nothing without it
	empty := func(http.ResponseWriter, *http.Request) {}
	global := new(http.Transport)
	for range 2 {
		equal(t, "new connections", countCalls(t, webComputer(empty), "new", func() {
			get(global, "http://store.invalid")
			get(global, "http://store.invalid")

			request := httptest.NewRequest("GET", "http://store.invalid/in-a-run", nil)
			http.HandleFunc("/in-a-run", empty) // a second time, that would panic
			_, pattern := http.DefaultServeMux.Handler(request)
			equal(t, "pattern", pattern, "/in-a-run")
			proxy, _ := http.ProxyFromEnvironment(request)
			equal(t, "proxy", proxy, nil)
		}), 1)
	}
	equal(t, "closed when idle", countCalls(t, webComputer(empty), "closed", func() {
		get(global, "http://store.invalid")
		global.CloseIdleConnections()
		time.Sleep(time.Second)
	}), 1)
	hangs := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	equal(t, "closed when cancelled", countCalls(t, webComputer(hangs), "closed", func() {
		request, _ := http.NewRequest("GET", "http://store.invalid", nil)
		go global.RoundTrip(request)
		time.Sleep(time.Second)
		//lint:ignore SA1019 programs still call it
		global.CancelRequest(request)
		time.Sleep(time.Second)
	}), 1)
}

func TestRegisteredProtocolIsKept(t *testing.T) {
	files := http.NewFileTransportFS(fstest.MapFS{"page": {}})
	for _, scheme := range []string{"file", "https"} {
		transport := new(http.Transport)
		transport.RegisterProtocol(scheme, files)
		dials := countCalls(t, webComputer(http.NotFound), "new", func() {
			client := http.Client{Transport: transport, Timeout: time.Second}
			_, err := client.Head(scheme + "://store.invalid/page")
			equal(t, scheme, err, nil)
		})
		equal(t, "new connections", dials, 0)
	}
}

// A stuckListener blocks in Accept, and fails the test if it is closed.
type stuckListener struct {
	pipeListener
	t *testing.T
}

func (*stuckListener) Accept() (net.Conn, error) { select {} }

func (l *stuckListener) Close() error {
	l.t.Error("a server of a run that is over was closed")
	return nil
}

func TestHTTPTestServer(t *testing.T) {
	countCalls(t, &computer{discards: true}, "", func() {
		s := &httptest.Server{Listener: &stuckListener{t: t}, Config: new(http.Server)}
		s.Start()
		t.Cleanup(s.Close)
	})
}

func TestServerFromOutside(t *testing.T) {
	const want = "httptest.NewTestServer that was made outside the run, which is not simulated; " +
		"replace that part in the test, or pass its handler to simtest.HTTPHost"
	unstarted := httptest.NewTestServer(t, http.NotFoundHandler())
	wantError(t, ErrLimit, want, func() { unstarted.Client() })

	transport := httptest.NewTestServer(t, http.NotFoundHandler()).Client().Transport.(*http.Transport)
	wantError(t, ErrLimit, want, func() { transport.DialContext(context.Background(), "tcp", "") })
	wantError(t, ErrLimit, want, func() { transport.DialTLSContext(context.Background(), "tcp", "") })

	simulate(t, 1, func() {
		inside := httptest.NewTestServer(t, http.NotFoundHandler())
		defer inside.Close()
		response, err := inside.Client().Get(inside.URL)
		if err != nil {
			t.Error(err)
			return
		}
		response.Body.Close()
		equal(t, "status", response.StatusCode, http.StatusNotFound)
	})
}
