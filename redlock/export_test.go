package redlock

import "driftlock/redlock/internal/batchsize"

// Kept returns how many things the lane remembers, for the test that this is limited.
func (l *Lane) Kept() int { return l.kept() }

// LargestBatch is the limit for Redis.
const LargestBatch = batchsize.Largest

// LimitBatches sets the least and the largest batch of a lock that has not been used. Everything else
// follows from the size of a batch, so a small one lets few calls overload the lock.
func (l *DistributedLock) LimitBatches(least, most int) {
	for _, w := range l.transport.(*transport).workers() {
		w.size = batchsize.New(least, most)
		w.applySize()
	}
}
