// Package transport carries the requests of a lock to its nodes, in batches. It is the redlock.Transport of production.
//
// Suppose that a lock over three servers sends an acquire:
//
//  1. [Transport.BroadcastWith] makes a call, which will collect the three replies.
//  2. The call hands the request to the route of each node. A route has one worker, or in a Redis Cluster one for each
//     shard. The worker queues the request in its [Lane].
//  3. If the worker is idle, it starts a goroutine. That takes a batch from the lane, with the requests of all callers
//     that wait, and passes it to the node.
//  4. When the node returns, the worker settles the batch, and the lane gives each reply to its call. The goroutine then
//     takes the next batch, or ends if there is none.
//  5. The call yields the replies to the lock as they arrive. If a node stays silent for the node timeout, the call yields
//     a failure for that node, and the worker probes whether only its connection is silent.
//
// The lock may leave as soon as two servers have said yes. The third request stays in its lane, so a later release
// can't overtake it.
//
// An idle lock therefore has no goroutine. A node that hangs holds up one goroutine for each lane, whatever the number
// of callers.
//
// The transport runs in the simulator as it is. What it must not do there is switched off by its [Config].
package transport
