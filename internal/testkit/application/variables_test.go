package application

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
	"uuid"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"example.com/application/assembly"
	"example.com/application/registries"
	"example.com/application/shop"
	"example.com/library"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"
)

var (
	errLastOne = shop.ErrLastOne
	starts     int // as a variable of a test file, it is shared
)

func TestInitializers(t *testing.T) {
	var j journal
	shop.Sold, starts = 100, 0
	run(t, withFault("crash", time.Second, time.Second), func(p *sim.Process) {
		shop.Sold++
		shop.Table[0]++
		j.add(p, shop.Host, shop.Pod, shop.Sold, shop.Table, shop.Greeting, shop.Line, shop.ErrLastOne == errLastOne, library.Loop,
			fmt.Sprintf("%q", shop.Order))
		j.mu.Lock()
		starts++
		j.mu.Unlock()
	}, simtest.Env("POD=pod-$HOSTNAME"), simtest.OwnVariables("example.com/library", "github.com/prometheus/client_golang/prometheus"))
	same := fmt.Sprintf(" 1 [2 2 3] hello %d true 2 %q", shop.Line, shop.Order) // as at the start of the test binary
	j.want(t, "c1 c1 pod-c1"+same, "c1 c1 pod-c1"+same, "c2 c2 pod-c2"+same)
	if shop.Sold != 100 || shop.Table[0] != 1 || starts != 3 {
		t.Errorf("the test sees %d sold, the table %v and %d starts", shop.Sold, shop.Table, starts)
	}
}

// With shared variables, uuid.NewV7 would hide that c2's clock is behind: it never goes back within one second.
func TestOwnUUIDs(t *testing.T) {
	sc := calm()
	sc.Clients[0].Clock.Offset, sc.Clients[1].Clock.Offset = clock.Duration(50*time.Millisecond), 0
	var j journal
	var first atomic.Pointer[uuid.UUID]
	run(t, sc, func(p *sim.Process) {
		time.Sleep(300 * time.Millisecond)
		if p.Client() == "c1" {
			first.Store(new(uuid.NewV7()))
			return
		}
		time.Sleep(5 * time.Millisecond)
		j.add(p, uuid.NewV7().Compare(*first.Load()))
	})
	j.want(t, "c2 -1")
}

func update(p *sim.Process) func(context.Context) {
	return func(ctx context.Context) {
		if p.Resource("stock").Read(ctx) == nil && p.Sleep(time.Second) == nil && ctx.Err() == nil {
			p.Resource("stock").Write(ctx)
		}
	}
}

func TestClientInVariable(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) { shop.WithLock(p.Context(), update(p)) },
		simtest.OwnVariables(), besideAssembly, simtest.LockKeys("lock"))
}

func TestMutexIsNoLock(t *testing.T) {
	prints(t, func() {
		simtest.Check(t, sim.Service(), func(p *sim.Process) { shop.WithMutex(p.Context(), update(p)) }, simtest.OwnVariables())
	}, "FAIL", "lost-update in run 1 ", "With: clients c1, c2 Broken")
}

func TestChecksSeeTheirProgram(t *testing.T) {
	var j journal
	run(t, withFault("crash", time.Second, 0), func(p *sim.Process) {
		shop.Redis.Set(p.Context(), shop.Host, "set", 0)
		p.Eventually("seen", func() error {
			j.add(p, "eventually", shop.Host, shop.Redis.Get(context.Background(), shop.Host).Val())
			return nil
		})
		p.Cleanup(func() { j.add(p, "cleanup", shop.Host) })
	})
	j.want(t, "c1 eventually c1 set", "c1 cleanup c1", "c2 eventually c2 set", "c2 cleanup c2")
}

func TestRegistries(t *testing.T) {
	var j journal
	run(t, calm(), func(p *sim.Process) {
		go http.ListenAndServe(":80", nil)
		flag.Set("name", p.Client())
		registries.Orders.Inc()
		registries.Visits.Add(1)
		p.Sleep(time.Second)
		response, err := http.Get("http://c1/host")
		if err != nil {
			p.Fatalf("%v", err)
			return
		}
		host, _ := io.ReadAll(response.Body)
		j.add(p, *registries.Name, gathered("orders_total"), registries.Visits, registries.DB.Driver().(registries.Driver).Host, string(host))
	})
	j.want(t, "c1 c1 1 1 c1 c1", "c2 c2 1 1 c2 c1")
	if *registries.Name != "none" || gathered("orders_total") != 0 || flag.Lookup("rapid.checks") == nil {
		t.Error("a program has changed the registries of the test")
	}
}

func gathered(counter string) float64 {
	families, _ := prometheus.DefaultGatherer.Gather()
	for _, f := range families {
		if f.GetName() == counter {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	return -1
}

func TestPassNamesWhatIsOwnAndShared(t *testing.T) {
	prints(t, func() {
		simtest.Check(t, sim.Service(), func(*sim.Process) { _ = assembly.Count }, simtest.OwnVariables(), besideAssembly,
			simtest.AllowWarnings("no-evidence"))
	}, "PASS", "own copy of the package variables of github.com/prometheus/client_golang/prometheus,",
		`Programs still share the variables of example.com/application/assembly \(it has assembly`)
}

func TestRegistrationInMain(t *testing.T) {
	prints(t, func() {
		simtest.Check(t, sim.Service(), func(*sim.Process) { library.Register("name") }, simtest.OwnVariables(), simtest.OwnVariables(), besideAssembly,
			simtest.AllowWarnings("no-evidence"))
	}, "PASS", "own copy of the package variables of .*example.com/library")
}

func TestOtherPanicsFail(t *testing.T) {
	prints(t, func() {
		simtest.Check(t, sim.Service(), func(*sim.Process) {
			if library.Calls++; library.Calls == 2 { // never, if it were adopted
				library.Check()
			}
		}, simtest.OwnVariables())
	}, "FAIL", "panicked in run 1 .*library: misused")
}

func pings(p *sim.Process) {
	for range 3 {
		if reply, err := library.Ping("A:6379"); err == nil && reply[0] != '-' && reply != "+PONG\r\n" {
			p.Fatalf("the reply is %q", reply)
		}
		p.Sleep(time.Second)
	}
}

func TestNamedDependency(t *testing.T) {
	simtest.Check(t, sim.Service(), pings, simtest.OwnVariables("example.com/library/..."), besideAssembly)
}

func TestSharingIsNamed(t *testing.T) {
	fails := func(p *sim.Process) {
		pings(p)
		p.Fatalf("any failure")
	}
	keepsClient := func(p *sim.Process) {
		shop.Redis = redis.NewClient(&redis.Options{Addr: "A:6379"})
		for range 3 {
			p.Sleep(time.Second)
			shop.WithLock(p.Context(), update(p))
		}
	}
	t.Run("own variable", func(t *testing.T) {
		simtest.Check(t, sim.Service(), keepsClient, simtest.LockKeys("lock"), simtest.OwnVariables(), besideAssembly)
	})
	t.Run("variable", func(t *testing.T) {
		prints(t, func() {
			simtest.Check(t, sim.Service(), keepsClient, simtest.LockKeys("lock"))
		}, "FAIL", `c\d used a connection to A:6379 that c\d had opened`, `Line: shop.go:\d+`, `simtest.OwnVariables\(\)`,
			"says nothing about the code", "!Cause:", `!bug\b`, "!found") // the advice for a slow pass speaks of "bugs"
	})
	t.Run("dependency", func(t *testing.T) {
		prints(t, func() { simtest.Check(t, sim.Service(), fails, simtest.OwnVariables()) },
			"FAIL", "used a connection", `as in simtest.OwnVariables\("example.com/library"\)`)
	})
	t.Run("none", func(t *testing.T) {
		prints(t, func() { simtest.Check(t, sim.Service(), fails, simtest.OwnVariables("example.com/library")) },
			"FAIL", "any failure", "!used a connection")
	})
}

func TestMisuse(t *testing.T) {
	idle := func(*sim.Process) {}
	for name, c := range map[string]struct {
		work sim.Workload
		opts []sim.Option
		want string
	}{
		"unknown":    {idle, []sim.Option{simtest.OwnVariables("example.com/librar")}, `"example.com/librar" matches no dependency`},
		"unprepared": {idle, []sim.Option{simtest.OwnVariables("example.com/application/assembly")}, "cannot have their own variables"},
		"parallel":   {idle, []sim.Option{simtest.OwnVariables()}, "remove t.Parallel"},
		"env":        {idle, []sim.Option{simtest.Env("A=1")}, "simtest.Env needs the option"},
		"setting":    {idle, []sim.Option{simtest.OwnVariables(), simtest.Env("A")}, "must have the form"},
		"main":       {func(p *sim.Process) { simtest.Main(p, func() {}) }, nil, "simtest.Main needs the option"},
	} {
		t.Run(name, func(t *testing.T) {
			prints(t, func() {
				if name == "parallel" {
					t.Parallel()
				}
				simtest.Check(t, sim.Service(), c.work, c.opts...)
			}, "FAIL", c.want, "!panic")
		})
	}
}
