package buggylock

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockbug"
	"driftlock/sim/internal/base/lockop"

	"github.com/jonboulle/clockwork"
)

// Nodes connects a lock to its nodes.
type Nodes interface {
	Len() int

	// To returns a transport to the nodes whose bits in which are set. It sends the requests to a
	// node in their order, as package redlock does. If separate is true, each request has a
	// connection of its own, so that one may overtake another.
	To(which uint64, separate bool) redlock.Transport
}

// A Believer learns which locks are held. The tokens of this lock can't tell, because they have
// no deadline.
type Believer interface {
	// Holds reports that the lock on key is held until the client's clock shows until. The zero
	// Time means until it is released.
	Holds(key string, until time.Time)
	// Fence reports the fencing token of a lock that is held.
	Fence(key string, n uint64)
}

// A Config has the settings of a lock. Only Flaws and MinValidity may be left out.
type Config struct {
	Flaws       []string
	Nodes       Nodes
	Clock       clockwork.Clock
	Rand        func() uint64
	Believer    Believer
	Factor      int64 // the drift factor in parts per billion
	Buffer      time.Duration
	NodeTimeout time.Duration
	MinValidity time.Duration
	Retry       redlock.RetryPolicy
	Fencing     bool
}

// A Lock is a redlock.Locker for one simulated client. Only one process may use it at a time.
type Lock struct {
	Config
	n, q   int    // the number of nodes, and how many are a quorum
	all    uint64 // has a bit for each node
	leases []*lease
	seen   map[string]uint64 // the highest fencing token of each key
	taken  map[string]bool   // keys that the mutex of LocalMutex guards now
}

var _ redlock.Locker = (*Lock)(nil)

// New returns a lock with the flaws of c.
func New(c Config) *Lock {
	n := c.Nodes.Len()
	l := &Lock{Config: c, n: n, q: n/2 + 1, all: 1<<n - 1, seen: map[string]uint64{}, taken: map[string]bool{}}
	if l.has(lockbug.HalfQuorum) {
		l.q = max(1, n/2)
	}
	return l
}

func (l *Lock) has(flaw string) bool { return slices.Contains(l.Flaws, flaw) }

// A lease is one lock that the client got.
type lease struct {
	key, owner string
	until      time.Time     // the deadline; zero: it is over
	longest    time.Duration // the longest TTL that its keys had
	fence      uint64
}

func (s *lease) held(now time.Time) bool { return now.Before(s.until) }

// leaseOf returns the lease of a token, or a new one if the token comes from elsewhere.
func (l *Lock) leaseOf(key string, token redlock.Token) *lease {
	for i := len(l.leases) - 1; i >= 0; i-- {
		if s := l.leases[i]; s.key == key && s.owner == token.String() {
			return s
		}
	}
	return &lease{key: key, owner: token.String(), longest: 10 * time.Minute}
}

// owner returns a random owner value, or always the same one with ConstantToken.
func (l *Lock) owner() string {
	var raw [16]byte
	if !l.has(lockbug.ConstantToken) {
		binary.BigEndian.PutUint64(raw[:8], l.Rand())
		binary.BigEndian.PutUint64(raw[8:], l.Rand())
	}
	return hex.EncodeToString(raw[:])
}

// terms has the times that follow from a TTL.
type terms struct {
	ttl   time.Duration // how long the keys live
	trust time.Duration // how long the lock is trusted
}

// terms subtracts the drift allowance and the buffer from a TTL in whole milliseconds. (Rules 1
// and 2)
func (l *Lock) terms(ttl time.Duration) (terms, error) {
	t := terms{ttl: ttl.Truncate(time.Millisecond)}
	counted := t.ttl
	if l.has(lockbug.NoTruncation) {
		counted = ttl
	}
	drift, buffer := ceilProduct(counted, l.Factor), l.Buffer
	switch {
	case l.has(lockbug.DriftAdded):
		drift, buffer = -drift, -buffer
	case l.has(lockbug.ConstantAdded):
		buffer = -buffer
	case l.has(lockbug.NoBuffer):
		buffer = 0
	}
	t.trust = counted - drift - buffer
	if t.ttl <= 0 || t.trust <= 0 || t.trust < l.MinValidity {
		return t, fmt.Errorf("flawed: %w: a ttl of %v leaves no validity", redlock.ErrBadArgument, ttl)
	}
	return t, nil
}

// ceilProduct returns ppb billionths of d, rounded up to nanoseconds.
func ceilProduct(d time.Duration, ppb int64) time.Duration {
	hi, lo := bits.Mul64(uint64(d), uint64(ppb))
	cut, rest := bits.Div64(hi, lo, 1e9)
	if rest > 0 {
		cut++
	}
	return time.Duration(cut)
}

// votes counts the answers of the nodes.
type votes struct {
	n, q                       int
	done, gone, others, failed uint64 // one bit for each node
	highest                    uint64 // the highest fencing token in an answer
}

func count(b uint64) int { return bits.OnesCount64(b) }

func (v *votes) replied() int  { return count(v.done | v.gone | v.others | v.failed) }
func (v *votes) answered() int { return count(v.done | v.gone | v.others) }
func (v *votes) refused() int  { return count(v.gone | v.others) }
func (v *votes) won() bool     { return count(v.done) >= v.q }
func (v *votes) lost() bool    { return v.refused() > v.n-v.q }

func (v *votes) add(r redlock.Reply, own bool) {
	bit := uint64(1) << r.Node
	v.highest = max(v.highest, r.Fence)
	v.failed &^= bit // a node may answer when it is asked again
	switch {
	case r.Status == redlock.Done, r.Status == redlock.Ours && own:
		v.done |= bit
	case r.Status == redlock.Gone:
		v.gone |= bit
	case r.Status == redlock.Failed:
		v.failed |= bit
	default:
		v.others |= bit
	}
}

// decided reports whether no other answer can change the result of an extension or a release.
func (v *votes) decided() bool {
	open := v.n - v.replied()
	return v.won() || v.lost() || count(v.done)+open < v.q && v.refused()+open <= v.n-v.q
}

// acquireDecided reports whether an attempt to acquire has won, or has lost and it is known
// why.
func (v *votes) acquireDecided() bool {
	outOfReach := v.refused()+count(v.failed) > v.n-v.q
	return v.won() || outOfReach && v.answered() >= v.q || count(v.failed) > v.n-v.q
}

func (l *Lock) votes() *votes { return &votes{n: l.n, q: l.q} }

// ask sends a request to some nodes and counts the answers until enough returns true.
func (l *Lock) ask(ctx context.Context, v *votes, req redlock.Request, which uint64, timeout time.Duration, enough func(*votes) bool) {
	// A lane does not wait for a node that is stuck.
	separate := l.has(lockbug.ReleaseOvertakesSet) || l.has(lockbug.OwnKeyRefused) || l.has(lockbug.WaitForAll)
	for r := range l.Nodes.To(which, separate).Broadcast(ctx, req, timeout) {
		v.add(r, !l.has(lockbug.OwnKeyRefused))
		if enough(v) {
			return
		}
	}
}

// newError returns an error that wraps one of package redlock's errors. Its text is part of the
// history, so another text changes the hashes of runs.
func newError(op redlock.Op, class error, v *votes) error {
	if v == nil {
		return fmt.Errorf("flawed: %s: %w", lockop.OpName(op), class)
	}
	return fmt.Errorf("flawed: %s: %w: of %d nodes %d did it, %d said no, %d failed", lockop.OpName(op), class, v.n, count(v.done), v.refused(), count(v.failed))
}

func isLoss(err error) bool {
	return errors.Is(err, redlock.ErrLockExpired) || errors.Is(err, redlock.ErrLockNotHeld)
}

var once = redlock.NoRetry()

// pause returns how long to wait after the nth attempt, and whether to try again.
func (l *Lock) pause(policy redlock.RetryPolicy, n int, err error) (time.Duration, bool) {
	least, most, again := policy(n, err)
	if l.has(lockbug.LockstepRetry) {
		least = most
	}
	if most > least {
		least += time.Duration(l.Rand() % uint64(most-least+1))
	}
	return least, again
}

func (l *Lock) sleep(ctx context.Context, d time.Duration) error { return clock.Sleep(ctx, l.Clock, d) }
