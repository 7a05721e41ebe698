package simtest

import (
	"fmt"

	"driftlock/sim"
	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// Users adds n machines, named u1, u2 and so on, that use your service from outside. Each runs w once, from the start
// of the run.
//
// In this test the clients are the replicas of a service, which hands out ticket numbers from Redis. Two users check
// that they never get the same number:
//
//	import _ "driftlock/sim/simtest/full"
//
//	func TestTickets(t *testing.T) {
//		replica := func(p *sim.Process) {
//			rdb := simredis.Client(p, "A")
//			server := &http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
//				ticket, err := rdb.Incr(r.Context(), "tickets").Result()
//				if err != nil {
//					http.Error(w, err.Error(), http.StatusServiceUnavailable)
//					return
//				}
//				w.Header().Set("Ticket", fmt.Sprint(ticket))
//			})}
//			context.AfterFunc(p.Context(), func() { server.Close() })
//			server.ListenAndServe()
//		}
//		user := func(p *sim.Process) {
//			sold := sim.Shared(p, "sold", func() *sync.Map { return new(sync.Map) })
//			client := &http.Client{Timeout: 5 * time.Second}
//			for p.Sleep(10*time.Second) == nil {
//				resp, err := client.Post("http://shop:8080/tickets", "", nil)
//				if err != nil {
//					continue // a fault can make any request fail
//				}
//				resp.Body.Close()
//				ticket := resp.Header.Get("Ticket")
//				if _, twice := sold.Swap(ticket, true); twice && ticket != "" {
//					p.Fatalf("ticket %s was sold twice", ticket)
//				}
//			}
//		}
//		simtest.Check(t, sim.Service().Durable(), replica, simtest.LoadBalancer("shop:8080"), simtest.Users(2, user))
//	}
//
// A user never crashes or pauses, and its clock is exact, but its requests can be delayed, lost and partitioned like
// any others. It keeps running in the recovery period, so it can see the service recover. When p.Context() has ended,
// it has a minute to return before the functions given to p.Cleanup run. With [OwnVariables], a user sees the package
// variables of the test, and runs no init function.
//
// Users needs full simulation. The test fails if no user gets an answer in any run.
func Users(n int, w sim.Workload) sim.Option {
	if n < 1 || n >= scenario.MaxMachines || w == nil {
		return invalid(fmt.Errorf("simtest.Users needs from 1 to %d users, and a function for them", scenario.MaxMachines-1))
	}
	var options []sim.Option
	for i := range n {
		name := fmt.Sprint("u", i+1)
		asUser := world.WithRules(func(r *config.Config) { r.Users = append(r.Users, name) })
		options = append(options, Host(name, w), asUser)
	}
	return world.All(options...)
}

// LoadBalancer gives the replicas of your service, which the simulator calls clients, a common address such as
// "shop:8080". For each connection to that address, the seed picks one of the replicas that listen on its port. An
// address without a port balances the connections to all ports. See [Users] for an example.
//
// A replica that is paused or partitioned still gets connections, as it does in production until a health check
// notices. An http.Client reuses its connection, and so stays with one replica, unless the request has Close set.
//
// It needs full simulation: import [driftlock/sim/simtest/full].
func LoadBalancer(address string) sim.Option {
	return Addresses(string(topology.AnyClient), address)
}
