package sim

import "time"

// Promises tells the simulator that this machine backs nobody but the client to for the lease on key, until its own clock
// shows until. Use it for a lease that is not a key in Redis: one that peers grant each other, or one in a fake. Call it
// before the grant is sent. A wrapper of your transport can do that, so the code under test need not change:
//
//	func (s spy) Send(to string, m Message) {
//		if m.Kind == Grant {
//			s.p.Promises("leader", to, s.p.WallClock().Now().Add(lease))
//		}
//		s.Transport.Send(to, m)
//	}
//
// The holder marks its whole term with [Process.Critical] or [Process.Holds], under the same name. The run then fails with
// trusted-too-long if the holder trusts the lease while a rival could get it, even if no rival asks. A pause of the holder
// excuses a critical section as it does for an overlap.
//
// Any goroutine may call Promises, even while it holds a mutex. The argument to is a name such as p.Client(), or "" for
// nobody. Pass the time with which your code compares its clock, as for Holds: the simulator believes what you tell it.
//
// # The quorum
//
// The voters are the machines that call Promises with that key in a run, and a rival needs more than half of them. So a
// single server that grants the lease is a quorum by itself. If the holder is a voter, it backs itself until it promises
// the lease to another client. Other rules for a quorum, and voters that join or leave, are not supported.
//
// # When a promise ends
//
// A machine has one promise for each key, so each call replaces the last. To end a promise early, as for a release or a
// handover, pass a time that is not in the future, such as the zero Time.
//
// A machine backs no rival while it is paused or down. But a client that starts again has forgotten its promise. If your
// code backs nobody after each start, or reads its promise from a disk, say so at the top of the workload:
//
//	p.Promises("leader", "", p.WallClock().Now().Add(lease)) // it backs nobody at first
//
// That first call must come before any wait, because the simulator counts the voter as free until then. Otherwise a peer
// that takes 50 ms to start fails with a gap of 50 ms. A later call can replace the promise, for example with the one on disk.
//
// # In a fake
//
// Inside the function of a [Call], the promise is that of the server. It follows the wall clock that the function gets, and
// it survives a crash of the server, as the state of a fake does:
//
//	l.owner, l.expires = p.Client(), now.Add(ttl)
//	p.Promises("job", l.owner, l.expires)
//
// So a step of that clock takes from the lease. Say how far it steps with [Space.Step].
//
// # The search
//
// In [Service], simtest.Check and simtest.Property cut the holder off right after a promise, while its clock is as slow and
// the others are as fast as the space allows. Some of those runs also restart the voters, step the clocks, or delay the
// replies. Check takes the drift margin from them, unless the work is a critical section that ends within half of
// the space's TTL. In a space that never cuts a client off from its peers, a search fails with the warning no-partition.
//
// docs/peers.md has a complete example.
func (p *Process) Promises(key, to string, until time.Time) { p.engine().Promises(key, to, until) }
