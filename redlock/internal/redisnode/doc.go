// Package redisnode is the lock's driver for Redis: it executes requests through a go-redis client.
//
// Suppose that the transport passes it a batch with one acquire:
//
//  1. [Node.DoUntil] turns the request into a command. A plain acquire is SET NX PX. An extend, a release and an acquire
//     with a fencing token are Lua scripts, which it calls by their hashes.
//  2. It appends INFO, and sends both commands in one pipeline, without the retries of go-redis. A script that the server
//     doesn't know is sent again as text.
//  3. It reads from INFO when the server has started. The result is a protocol.Life. The lock, and not the driver,
//     decides whether that server counts toward the quorum.
//  4. It turns the answer to SET into a reply, with that life. If the command has failed, the reply's error says whether
//     it may have been executed.
//
// Besides executing batches, a Node subscribes to releases, probes a silent connection for the transport, and keeps the
// slot map of a cluster fresh.
package redisnode
