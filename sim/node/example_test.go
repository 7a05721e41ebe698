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
	server := node.NewServer(node.Config{}, clock.Ratio(11, 10))
	acquire := func(owner string, trueTime time.Duration) {
		request := redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: owner, TTL: 10 * time.Second}
		var reply redlock.Reply
		server.Execute(int64(trueTime), &request, &reply)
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

// A server is paused from 1 s to 3 s, and down from 5 s to 6 s. A request waits for the end of the pause, and the crash
// loses the key.
func ExampleServer() {
	const second = clock.Duration(time.Second)
	server := node.NewServer(node.Config{}, clock.Rate{},
		node.Fault{Kind: node.Pause, At: 1 * second, For: 2 * second},
		node.Fault{Kind: node.Crash, At: 5 * second, For: 1 * second})
	acquire := func(owner string, arrives int64) {
		request := redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: owner, TTL: time.Minute}
		var reply redlock.Reply
		now := server.Paused.Skip(arrives)
		server.Execute(now, &request, &reply)
		fmt.Printf("%s at %v: %v\n", owner, time.Duration(now), reply.Status)
	}
	acquire("c1", int64(2*second))
	acquire("c2", int64(4*second))

	back := server.Recovery(int64(5 * second))
	server.Restart(back, 0, node.Forgets)
	acquire("c2", back)
	// Output:
	// c1 at 3s: done
	// c2 at 4s: others
	// c2 at 6s: done
}

// In a scenario, the simulator crashes and restarts the server. Server A is down for a second, and comes back without
// the key of c1 unless it writes each key to disk.
func ExamplePersistence() {
	for _, persistence := range []node.Persistence{node.Forgets, node.Always} {
		sc := scenario.Plain(2, 1)
		sc.Nodes[0].Persistence = persistence
		sc.Crash("A", time.Second, time.Second)
		_, err := sim.Run(sc, sim.Do(func(p *sim.Process) {
			if p.Name() == "c2" {
				p.Sleep(3 * time.Second)
			}
			lock := p.Lock(redlock.WithRestartWait(0)) // by default, the lock waits until a lost key would have expired
			_, err := lock.TryAcquire(p.Context(), "k", 10*time.Second)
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
