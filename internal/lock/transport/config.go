package transport

import "driftlock/internal/lock/batchsize"

// A Config says which of its means a transport may use. The zero Config allows none that needs real time, or a goroutine
// that the transport's clock has not started. It lacks only the limits of batches.
type Config struct {
	// Subscribes lets waiters learn of releases from the nodes. Otherwise they poll.
	Subscribes bool

	// Probes lets the transport use a node's methods of [RedisServer]. It then probes a silent connection, gives each
	// shard of a cluster a lane, and may open side lanes. Otherwise it treats Redis like any other node.
	Probes bool

	// RedisBatches limits the batches of a node that the transport probes, and OtherBatches those of any other node.
	RedisBatches, OtherBatches batchsize.Limits

	// Yields lets a worker yield its processor before it takes a batch, so that more requests can join the batch.
	Yields bool

	// ChecksStarvation lets a call wait beyond its node timeout if this process is so short of processor time that an
	// answer may have arrived without being read. The check measures real time, so the clock must show real time too.
	ChecksStarvation bool
}
