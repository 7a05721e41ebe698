package simtest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"driftlock/sim"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
)

// Host adds a machine that runs a program of its own, such as another service that your code calls. The clients dial
// it by its name:
//
//	simtest.Host("api", func(p *sim.Process) { http.ListenAndServe(":8080", newAPI()) })
//
// The program does not have to return. The test fails if the host accepts no connection in any run, unless it only
// dials. For an http.Handler, [HTTPHost] is shorter.
//
// A host is paused and partitioned like a client. In [sim.Service] it also crashes or is shut down, and then always
// restarts. Only the values of sim.Shared survive a restart. If the space is Durable, hosts neither crash nor shut
// down.
//
// A machine runs one program, so a second Host or HTTPHost with the same name is an error, even with another port.
//
// It needs full simulation: import [driftlock/sim/simtest/full].
func Host(name string, program sim.Workload) sim.Option {
	return world.DoAsHost(name, world.WorkloadOf(sim.Do(program)))
}

// HTTPHost adds a machine that serves HTTP, such as a fake of a service that your code calls. In this test, the
// clients retry a payment, and the provider checks that it charges the order only once:
//
//	import _ "driftlock/sim/simtest/full"
//
//	func TestPayment(t *testing.T) {
//		provider := func(p *sim.Process) http.Handler {
//			var charges atomic.Int64
//			return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
//				if charges.Add(1) > 1 {
//					p.Fatalf("the order was charged twice")
//				}
//			})
//		}
//		pay := func(p *sim.Process) {
//			client := &http.Client{Timeout: 5 * time.Second}
//			for p.Sleep(time.Second) == nil { // the bug: a retry without an idempotency key
//				if resp, err := client.Post("http://payments/charge", "", nil); err == nil {
//					resp.Body.Close()
//					return
//				}
//			}
//		}
//		oneClient := sim.Service().Clients(1, 1).Nodes(0, 0)
//		simtest.Check(t, oneClient, pay, simtest.HTTPHost("payments", provider))
//	}
//
// The address is a name with an optional port, such as "payments" or "payments:8080". The default port is 80. The
// function newHandler is called each time the host starts, so the handler's state is lost in a crash. Keep what must
// survive in sim.Shared. [Host] describes the faults of a host. Like Host, HTTPHost needs full simulation.
//
// The host answers both http:// and https:// on its port, and port 443 leads to port 80. Simulated machines trust its
// certificate. TLS ends before the handler, as at a load balancer, so Request.TLS is nil.
//
// If the handler reads or writes a p.Resource, the simulator attributes that to the client that sent the request. So
// the test detects a lost update even if the client reads in one request and writes in the next. If the handler
// leaves that to a worker goroutine, pass the worker the request's context.
func HTTPHost(address string, newHandler func(p *sim.Process) http.Handler) sim.Option {
	name, port, _ := strings.Cut(address, ":")
	if newHandler == nil {
		return Host(name, nil)
	}
	port = cmp.Or(port, "80")
	servesHTTP := world.WithRules(func(r *config.Config) {
		if r.HTTPPorts == nil {
			r.HTTPPorts = map[string]string{}
		}
		r.HTTPPorts[name] = port
	})
	host := Host(name, func(p *sim.Process) {
		server := &http.Server{Addr: ":" + port, Handler: newHandler(p)}
		stopped := make(chan struct{})
		context.AfterFunc(p.Context(), func() {
			defer close(stopped)
			_ = server.Shutdown(context.Background()) // the host is killed if that takes too long
		})
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			p.Fatalf("simtest.HTTPHost(%q): %v", address, err)
			return
		}
		<-stopped
	})
	return world.All(host, servesHTTP)
}
