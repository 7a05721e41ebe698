package node_test

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// A key expires on its server's clock. That one runs 10 % fast, so a key with a TTL of 10 s is gone after 9.1 s.
func Example() {
	server, rate := node.New(node.Config{}), clock.Ratio(11, 10)
	acquire := func(owner string, trueTime time.Duration) {
		request := redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: owner, TTL: 10 * time.Second}
		var reply redlock.Reply
		server.Do(int64(trueTime), rate.Elapsed(int64(trueTime)), &request, &reply)
		fmt.Printf("%s at %v: %v\n", owner, trueTime, reply.Status)
	}
	acquire("c1", 0)
	acquire("c2", 9*time.Second)
	acquire("c2", 9100*time.Millisecond)
	// Output:
	// c1 at 0s: done
	// c2 at 9s: others
	// c2 at 9.1s: done
}

// A Store cannot crash by itself, but a scenario can crash it. Server A is down for a second, and comes back without
// the key of c1 unless it writes each key to disk.
func ExampleNew_crash() {
	const second = clock.Duration(time.Second)
	for _, persistence := range []node.Persistence{node.Forgets, node.Always} {
		sc := scenario.Plain(2, 1)
		sc.Nodes[0].Persistence = persistence
		sc.Faults = []scenario.Fault{{Kind: "crash", On: "A", At: 1 * second, For: 1 * second}}
		_, err := sim.Run(sc, sim.Do(func(p *sim.Process) {
			if p.Name() == "c2" {
				p.Sleep(3 * time.Second)
			}
			_, err := p.Lock().TryAcquire(p.Context(), "k", 10*time.Second)
			fmt.Printf("persistence %s: %s gets the lock: %v\n", persistence, p.Name(), err == nil)
		}))
		if err != nil {
			panic(err)
		}
	}
	// Output:
	// persistence none: c1 gets the lock: true
	// persistence none: c2 gets the lock: true
	// persistence always: c1 gets the lock: true
	// persistence always: c2 gets the lock: false
}
