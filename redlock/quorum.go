package redlock

// How many answers are enough, and what do they mean? Only the counts decide, so the order in
// which the nodes answer makes no difference.

import (
	"errors"
	"fmt"
	"math/bits"
	"strings"
)

// quorum returns how many of n nodes make a majority. Any two majorities share a node.
func quorum(n int) int { return n/2 + 1 }

// maxNodes is the number of bits in tally.heard.
const maxNodes = 64

// A tally counts the nodes' answers to one request.
type tally struct {
	op                 Op
	lock               *core
	quorum             int    // that of the lock, or more: see quorumFor
	spare              int    // how many nodes may refuse without a loss: see quorumFor
	heard              uint64 // the nodes that have answered or failed: one bit each
	done, gone, others int    // how many answered so
	wrongType          int    // how many of others answered WrongType
	failures           []*NodeError
	fence              uint64 // the highest number that a node has accepted; only with fencing
}

// count counts one reply, and returns the node's error if it failed. A second reply from
// the same node does not count.
func (v *tally) count(r *Reply) *NodeError {
	if r.Node < 0 || r.Node >= v.lock.n || v.heard>>r.Node&1 == 1 {
		return nil
	}
	v.heard |= 1 << r.Node
	v.fence = max(v.fence, r.Fence)
	switch {
	case r.Status == Done, r.Status == Ours && v.op == OpAcquire: // Ours: the client library sent our request twice
		v.done++
	case r.Status == Gone:
		v.gone++
	case r.Status == Others:
		v.others++
	case r.Status == WrongType:
		v.others++
		v.wrongType++
	default:
		e := v.lock.nodeError(v.op, r)
		v.failures = append(v.failures, e)
		return e
	}
	return nil
}

func (v *tally) refused() int { return v.gone + v.others }

// open returns how many nodes have not answered yet.
func (v *tally) open() int { return v.lock.n - bits.OnesCount64(v.heard) }

// won reports whether a quorum did what it was asked.
func (v *tally) won() bool { return v.done >= v.quorum }

// lost reports whether so many nodes refused that the others are no quorum of the granting lock.
func (v *tally) lost() bool { return v.refused() > v.spare }

// outOfReach reports whether an extend can't win through this lock, because too many of its nodes refused.
func (v *tally) outOfReach() bool { return v.op == OpExtend && v.refused() > v.lock.n-v.quorum }

// notALock reports whether so many nodes have other data under the key that the rest are no quorum.
func (v *tally) notALock() bool { return v.wrongType > v.lock.n-v.quorum }

// answered reports whether a quorum answered, yes or no.
func (v *tally) answered() bool { return v.done+v.refused() >= v.quorum }

// decided reports whether the caller may stop waiting. A release waits for every node that works.
func (v *tally) decided() bool {
	return v.op == OpAcquire && v.acquireDecided() || v.op == OpExtend && v.extendDecided()
}

// whyNoQuorum returns the class of error for a request that too few nodes answered.
func (v *tally) whyNoQuorum() error {
	queued := 0
	for _, e := range v.failures {
		if errors.Is(e.Err, ErrOverloaded) {
			queued++
		}
	}
	switch down := len(v.failures) - queued; {
	case v.lock.closed.Load():
		return ErrClosed
	case queued > 0 && down <= v.lock.n-v.quorum:
		return ErrOverloaded
	}
	return ErrNoQuorum
}

// acquireDecided reports whether an acquire may stop waiting: it has won, or it cannot win and
// the reason is clear. If a quorum answered, others hold the lock; if no quorum can answer any
// more, it is an outage. After two refusals and one failure of five nodes it could still be
// either, so the lock waits for the other two. It also waits while the open answers decide whether
// only the fencing token was too low, because then the key is free.
func (v *tally) acquireDecided() bool {
	spare, failed := v.lock.n-v.quorum, len(v.failures)
	cannotWin := v.answered() && v.refused()+failed > spare
	return v.won() || failed > spare || cannotWin && (v.others+failed > spare || v.refusedByNumber())
}

// extendDecided reports whether an extend may stop waiting: it has won or lost, or further
// answers cannot decide it.
func (v *tally) extendDecided() bool {
	return v.won() || v.lost() ||
		v.done+v.open() < v.quorum && v.refused()+v.open() <= v.spare
}

// refusedByNumber reports whether a quorum would have granted a higher fencing token.
func (v *tally) refusedByNumber() bool { return !v.won() && v.done+v.gone >= v.quorum }

// String says, for somebody on call, what the nodes did, how many were needed, and which ones
// failed.
func (v *tally) String() string {
	did := [...]string{OpAcquire: "granted", OpExtend: "extended", OpRelease: "released"}
	text := fmt.Sprintf("%d of %d nodes %s", v.done, v.lock.n, did[v.op])
	add := func(n int, one, many string) {
		if n == 1 {
			many = one
		}
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, many)
		}
	}
	add(v.others-v.wrongType, "holds another's key", "hold another's key")
	add(v.wrongType, "has a key of the wrong type", "have a key of the wrong type")
	if v.op == OpAcquire {
		add(v.gone, "refused the fence", "refused the fence")
	} else {
		add(v.gone, "has no such key", "have no such key")
	}
	add(len(v.failures), "failed", "failed")
	add(v.open(), "has not answered yet", "have not answered yet")
	text += fmt.Sprintf("; needed %d", v.quorum)
	var failed []string
	for _, e := range v.failures {
		failed = append(failed, fmt.Sprintf("%s: %v", e.Name, e.Err))
	}
	if failed == nil {
		return text
	}
	return text + " (" + strings.Join(failed, "; ") + ")"
}
