package store

// What a lock asks of its nodes, and what a transport must do. Implement Node to use your
// own store, or Transport to run the lock in a simulator.

import (
	"context"
	"errors"
	"iter"
	"strconv"
	"sync/atomic"
	"time"
)

// Op is what a request asks a node to do.
type Op uint8

const (
	OpAcquire Op = iota + 1 // set Key to Owner for TTL if there is no such key
	OpExtend                // let Key live at least TTL from now if Owner holds it; never shorten
	OpRelease               // delete Key if Owner holds it
)

// String returns the operation as a word, such as "acquire".
func (o Op) String() string { return word(int(o), "op 0", "acquire", "extend", "release") }

// A Request is the same for every node of a lock.
type Request struct {
	Op    Op
	Key   string
	Owner string        // the random value of one attempt, the same on all nodes
	TTL   time.Duration // whole milliseconds; for a release: how long its key can live
	Fence uint64        // the fencing token that an acquire proposes; 0: without fencing
	Wake  bool          // release: the lock was held, so wake those who listen
	Plea  string        // release: a message for those who listen, which a Node may ignore; see WithTurns

	Lives LifeObserver // acquire: who wants to know Reply.Life; nil: nobody

	HidesRedis *atomic.Bool // acquire: the lock's flag, if Fence was not taken from the date; see demandDate
}

// Status is a node's answer. Yes and no are not enough, because it matters whether a key is
// gone, another client's, or our own.
type Status uint8

const (
	Failed Status = iota // Err says why
	Done                 // set, extended, deleted
	Gone                 // no such key; for an acquire: the key is free, but Request.Fence is not above Reply.Fence
	Others               // the key has another owner
	Ours                 // acquire: the key had our owner already (a resent SET)

	// WrongType is like Others, but the key holds data that is no lock, such as a Redis hash. If so many nodes have
	// such a key that no quorum is possible, Acquire returns ErrBadArgument instead of waiting.
	//
	// A SET NX cannot tell such a key from a held lock. So Acquire looks for this status in the replies to the release
	// with which it cleans up after a failed attempt.
	WrongType
)

// String returns the status as a word, such as "done".
func (s Status) String() string {
	return word(int(s), "failed", "done", "gone", "others", "ours", "wrong type")
}

// word returns the n-th of words, or the number if there is no such word.
func word(n int, words ...string) string {
	if n < len(words) {
		return words[n]
	}
	return strconv.Itoa(n)
}

// A Reply is one node's answer to one request.
type Reply struct {
	Node   int // index of the node in its lock
	Status Status
	Fence  uint64 // the node's highest token; only with fencing
	Err    error  // only with Failed
	Life   *Life  // of the server that has executed an acquire; nil: not known

	// Listeners is how many subscribers a release has woken, up to 255. A Node of your own can leave it at 0.
	Listeners uint8
}

// A Node is one independent store that can write on a condition. [RedisNode] and package [driftlock/redlock/sqlnode]
// provide nodes. To lock over another store, implement Node, pass it to [New], and test it with package
// [driftlock/redlock/locktest]:
//
//	locktest.Node(t, func(t testing.TB) redlock.Node { return newStore(t) })
//
// Mutual exclusion depends on the store keeping these rules:
//
//   - Acquire only if there is no such key, or it has expired. Write the key and its TTL together.
//   - Extend and release only if the request's owner still holds the key. Never shorten a key's time, and never recreate
//     a key that has expired.
//   - Expire keys by the store's clock. A key must live at least as long as its TTL.
//   - If an acquire has a Fence above 0, accept it only if that is higher than every token that the key has had. Store the
//     highest token without a TTL, and return it in Reply.Fence. An acquire with a Fence of 0 leaves it as it is.
//   - Write each key to disk before you answer. Without fencing, a store may instead refuse all requests for the longest
//     TTL after a restart.
//
// [Status] lists the answers. Calls that wait for a key poll the store, unless the node also implements [Listener].
type Node interface {
	// Name identifies the store in errors, for example by its address.
	Name() string

	// Do executes reqs in order, if possible in one round trip, and stores the answer to reqs[i] in replies[i]. A reply
	// that it does not set counts as Failed with ErrNoAnswer. If a request was certainly not executed, set Err to
	// ErrUnsent.
	//
	// There is no context, because a batch has many callers: return when the store has answered or its connection has
	// timed out. One lock never calls Do twice at the same time, but several locks may share a node.
	Do(reqs []*Request, replies []Reply)
}

// A Listener is a Node that reports releases, so that waiters need not wait for the end of
// their backoff. It may miss some, or report them late or wrongly.
type Listener interface {
	// Listen calls released after each release of key, until stop is called. It does not block.
	//
	// The lock calls Listen and stop under a mutex that released takes too. So it is a deadlock to call released under
	// a mutex that Listen or stop takes, or for either of them to call released or wait for it.
	Listen(key string, released func()) (stop func())
}

// Errors that a Reply carries.
var (
	ErrNoAnswer = errors.New("no answer") // the request may have been executed
	ErrUnsent   = errors.New("not sent")  // the request was certainly not executed
)

// A Transport sends requests to the nodes of a lock. It must be safe for concurrent use.
type Transport interface {
	// Len is the number of nodes.
	Len() int

	// Broadcast sends req to every node when the loop over it starts, even if ctx has
	// ended. It yields one reply from each node in the order of arrival, until it has
	// yielded Enough. For nodes that have not answered after timeout it yields
	// ErrNoAnswer, and for those that have not when ctx is canceled, the cause of ctx. Replies
	// that have arrived by then still count. The requests stay in flight even if the
	// loop ends early.
	//
	// A node executes the requests of one owner in the order of their broadcasts, see
	// Lane.
	Broadcast(ctx context.Context, req Request, timeout time.Duration) iter.Seq[Reply]

	Close() error
}

// Silence yields a reply that failed with why for each of n nodes whose bit in heard is not
// set. A Transport of your own needs it for nodes that have not answered in time.
func Silence(n int, heard uint64, why error, yield func(Reply) bool) {
	for i := range n {
		if heard&(1<<i) == 0 && !yield(Reply{Node: i, Err: why}) {
			return
		}
	}
}

// Enough reports whether a Broadcast over n nodes may stop waiting.
// Answered is the number of nodes that have answered. Heard has a bit for each
// node that has answered or failed, and stuck for each one that Lane.Push called stuck.
//
// A broadcast waits for every node that works, and not only for a quorum. A process that exits right after a release
// therefore leaves no key behind on those nodes. A broadcast waits for a stuck node only if the other nodes that have
// answered are fewer than a quorum.
//
// Enough is exported for the simulator. It may change in any release.
func Enough(n, answered int, heard, stuck uint64) bool {
	all := uint64(1)<<n - 1
	return heard == all || answered >= n/2+1 && heard|stuck == all
}

// A Life is the time from one start of a server to the next. See [WithRestartWait].
//
// Life is exported for the simulator. It may change in any release.
type Life struct {
	ID        string        // differs after each start
	Shard     string        // which of the node's servers it is, if the node has several
	Uptime    time.Duration // the server has run for at least this long
	IsRestart bool          // it is known to have run before
	IsDurable bool          // its start has cost it no key, because it syncs each write or has been a replica since
}

// A LifeObserver learns in which life a node has answered.
type LifeObserver interface{ NoteLife(node int, life *Life) }

// Errors with which a transport or a node refuses a request. Package redlock documents them.
var (
	ErrOverloaded  = errors.New("too many requests wait in this process")
	ErrClosed      = errors.New("Close was called on this lock")
	ErrBadArgument = errors.New("bad argument")
)
