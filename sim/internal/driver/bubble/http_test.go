package bubble_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

func init() { http.HandleFunc("/init", whoAndWho) }

// whoAndWho answers with the names of both machines, and the version of HTTP.
func whoAndWho(w http.ResponseWriter, r *http.Request) {
	me, _ := os.Hostname()
	you, _, _ := net.SplitHostPort(r.RemoteAddr)
	fmt.Fprint(w, me, " ", you, " ", r.ProtoMajor)
}

func text(resp *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

var registerOnce = sync.OnceFunc(func() {
	http.HandleFunc("/once", whoAndWho)
	http.HandleFunc("/init/", http.NotFound) // no redirect leads here
})

var globalClient = &http.Client{Transport: &http.Transport{}}

func TestHTTPGlobals(t *testing.T) {
	for range 2 {
		runWith(t, scenario.Plain(3, 1), func(p *sim.Process) {
			sync.OnceFunc(func() { http.HandleFunc("/main", whoAndWho) })()
			registerOnce()
			http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "index of ", p.Name()) })
			go func() { log.Fatal(http.ListenAndServe(":80", nil)) }()
			time.Sleep(time.Duration(1+p.Rand("start", 1000)) * time.Millisecond)
			ips, _ := net.LookupHost(p.Name())
			for _, got := range []string{
				text(http.Get("http://c1/main")), text(http.Get("http://c1/once")), text(globalClient.Get("http://c1/init")),
			} {
				if want := "c1 " + ips[0] + " 1"; got != want {
					t.Errorf("%s got %q, want %q", p.Name(), got, want)
				}
			}
			if got := text(http.Get("http://c2/other")); got != "index of c2" {
				t.Errorf("%s got %q from c2", p.Name(), got)
			}
			<-p.Context().Done()
		})
	}
}

func TestWorkloadMayServeForEver(t *testing.T) {
	runWith(t, scenario.Plain(1, 1), func(*sim.Process) { log.Fatal(http.ListenAndServe(":80", nil)) })
}

func TestHTTPTest(t *testing.T) {
	for _, c := range []struct {
		start   func(*httptest.Server)
		version int
	}{{(*httptest.Server).Start, 1}, {(*httptest.Server).StartTLS, 1}, {(*httptest.Server).StartTLS, 2}} {
		runWith(t, scenario.Plain(2, 1), func(p *sim.Process) {
			s := httptest.NewUnstartedServer(http.HandlerFunc(whoAndWho))
			s.EnableHTTP2 = c.version == 2
			c.start(s)
			defer s.Close()
			if got, want := text(s.Client().Get(s.URL)), fmt.Sprint(p.Name(), " 127.0.0.1 ", c.version); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// A server keeps its connections in a map with pointer keys. With TLS, it writes to each when it closes them.
func TestClosingManyConnectionsRepeats(t *testing.T) {
	closes := func(p *sim.Process) {
		s := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
		for i := range 12 {
			go func() { p.Logf("%d: %s", i, text(s.Client().Get(s.URL))) }()
		}
		time.Sleep(time.Second)
		s.Config.Close()
		time.Sleep(time.Second)
	}
	first := runWith(t, scenario.Plain(1, 1), closes).Hash()
	for range 3 {
		if again := runWith(t, scenario.Plain(1, 1), closes).Hash(); again != first {
			t.Fatalf("the hashes %v and %v", first, again)
		}
	}
}

func TestShutdownIsSIGTERM(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Service = &scenario.Service{Recovery: 10 * second, Shutdown: 5 * second}
	sc.Faults = []scenario.Fault{{Kind: "shutdown", On: "c1", At: 3 * second}}
	ended := map[string]time.Duration{}
	runWith(t, sc, func(p *sim.Process) {
		unwanted := make(chan os.Signal, 2)
		signal.Notify(unwanted, syscall.SIGTERM)
		signal.Stop(unwanted)
		signal.Notify(unwanted, os.Interrupt)
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		<-ctx.Done()
		p.Sleep(0) // for the race detector, the other client then comes before
		if ended[p.Name()] = p.TrueTime(); len(unwanted) > 0 {
			t.Errorf("%s got %v", p.Name(), <-unwanted)
		}
	})
	if got := fmt.Sprint(ended); got != "map[c1:3s c2:1m0s]" {
		t.Errorf("the signals came at %s", got)
	}
}

func TestExitAfterSIGTERM(t *testing.T) {
	sc := scenario.Plain(2, 1)
	sc.Service = &scenario.Service{Recovery: 10 * second, Shutdown: 5 * second}
	sc.Faults = []scenario.Fault{
		{Kind: "shutdown", On: "c1", At: 3 * second, For: second}, {Kind: "crash", On: "c2", At: second},
	}
	var starts atomic.Int64
	var global sync.Mutex
	h := runWith(t, sc, func(p *sim.Process) {
		starts.Add(1)
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGTERM)
		if <-signals; p.TrueTime() == 3*time.Second {
			global.Lock()
			defer global.Unlock()
		}
		os.Exit(3)
	})
	if err := invariants.Check(h).Err(); err != nil || starts.Load() != 3 || !global.TryLock() {
		t.Errorf("%d starts: %v", starts.Load(), err)
	}
}
