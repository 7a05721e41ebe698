// Package lease decides whether a client holds a lock, and until when. It is the part of package redlock on which
// mutual exclusion rests, and nothing else writes a deadline.
//
// The invariant: until the deadline of a [Lease], a quorum of the granting lock's nodes has its key.
//
// The package only computes. Its caller sends the requests, reads the clock, and passes in the answers and the
// time. The caller has three duties:
//
//   - It reads the time for [Attempt] and [Lease.BeginExtend] before it queues their requests.
//   - It holds one mutex for a Lease and its Extensions, and reads the time under that mutex. So time never runs
//     backwards for a lease, and one that was seen expired stays so.
//   - It passes in each node's answer to the request that the Tally was made for, and no other.
//
// Read validity.go, quorum.go, lease.go and extend.go, and then probation.go and handover.go. docs/dev/lock-rules.md
// lists the few other lines that an auditor must read.
package lease
