// Package node is the simulated lock server that the simulator runs: its keys, its clocks, and its pauses and crashes.
// Scenarios call a Redis server a node.
//
// Most tests import this package only to configure the servers of a scenario that they build by hand. Each of its Nodes
// embeds a [Config]:
//
//	sc := scenario.Plain(2, 3)
//	sc.Nodes[0].Persistence = node.Always // server A keeps its keys through a crash
//
// You can also drive a [Server] without the simulator, for example behind a fake redlock.Transport. Each call says what
// the true time is, in nanoseconds. This server's clock runs 1 % fast, so its key expires after 9.9 seconds:
//
//	server := node.NewServer(node.Config{}, clock.Ratio(101, 100))
//	request := redlock.Request{Op: redlock.OpAcquire, Key: "k", Owner: "c1", TTL: 10 * time.Second}
//	var reply redlock.Reply
//	server.Execute(0, &request, &reply) // reply.Status is redlock.Done
//
// The example "Transport" of [driftlock/sim/network] runs the real lock over such servers, and shows how drift gives it
// two holders.
//
// A Server is a [Store] of keys on a [Machine]. The simulator's clients run on a Machine too. A Store understands only
// the operations of a lock. For a simulated Redis that go-redis can talk to, see [driftlock/sim/simredis].
//
// # Index by task
//
//   - Say when keys expire, and which of them survive a crash: [Config], [Expiry], [Persistence].
//   - Execute requests: [NewServer], [Server.Execute]. With a clock of your own: [New], [Store.Do].
//   - Inspect the keys: [Store.Holder], [Store.Names], [Observer].
//   - Read a clock that drifts: [Machine.Clock], [Clock.At], [Clock.Reach].
//   - Pause or crash a server, or disturb its clocks: [Fault], [FaultKind], [Server.Restart].
//   - Ask when a machine does not run: the [Intervals] of [Machine], [Machine.FirstCrash], [Machine.Recovery].
//   - Lose keys: [Store.Evict], [Store.Flush], [Store.Rollback], [Store.Put].
package node
