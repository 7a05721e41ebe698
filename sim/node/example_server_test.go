package node_test

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/store"
	"driftlock/sim/node"
)

// A server whose clock is 1 % fast drops a key of 10 s early. Later it is paused.
func ExampleServer() {
	const s = clock.Duration(time.Second)
	server := node.Server{Store: node.New(node.Config{})}
	server.Plan(0, clock.Ratio(101, 100), nil, node.Fault{Kind: "pause", At: 20 * s, For: 5 * s})

	var reply store.Reply
	wall, _ := server.Execute(0, &store.Request{Op: store.OpAcquire, Key: "k", Owner: "c1", TTL: 10 * time.Second}, &reply)
	fmt.Println(reply.Status, "until", time.Duration(server.Wall.Reach(0, wall+int64(10*s))).Round(time.Millisecond))
	fmt.Println("a request at 21s is served at", time.Duration(node.Past(server.Paused, int64(21*s))))
	// Output:
	// done until 9.901s
	// a request at 21s is served at 25s
}
