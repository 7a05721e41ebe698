package lease

// How many answers are enough, and what do they mean? Only the counts decide, so the order in
// which the nodes answer makes no difference.

import "math/bits"

// Quorum returns how many of n nodes make a majority. Any two majorities share a node.
func Quorum(n int) int { return n/2 + 1 }

// MaxNodes is the size of the largest lock.
const MaxNodes = 64

// Nodes is a set of nodes, with one bit for each.
type Nodes uint64

// Has reports whether the node is in the set.
func (s Nodes) Has(node int) bool { return s>>uint(node)&1 == 1 }

// Len returns the size of the set.
func (s Nodes) Len() int { return bits.OnesCount64(uint64(s)) }

// Op is the request that a Tally counts the answers to.
type Op uint8

const (
	Acquire Op = iota + 1
	Extend
	Release
)

// An Answer is what one node said.
type Answer uint8

const (
	Failed    Answer = iota // nothing, or an error: it may have executed the request or not
	Yes                     // it set, extended or deleted our key
	Gone                    // it has no such key. To an acquire: the key is free, but the fencing token too low
	Others                  // the key has another owner
	WrongType               // the key holds no lock
)

// A Tally counts the nodes' answers to one request. Each node counts once.
type Tally struct {
	op      Op
	via     Via
	needed  int // how many must say yes
	spare   int // how many may refuse without a loss
	replied Nodes
	answers [WrongType + 1]uint8
}

// NewTally returns the empty tally of a request that goes through a lock.
func (l *Lease) NewTally(op Op, via Via) Tally {
	v := Tally{op: op, via: via}
	v.needed, v.spare = l.thresholds(op, via)
	return v
}

// Count adds a node's answer to v. It returns false if there is no such node, or if it has answered already.
func (l *Lease) Count(v *Tally, node int, a Answer) (counted bool) {
	if node < 0 || node >= v.via.Nodes || v.replied.Has(node) {
		return false
	}
	if a == Yes && l.Probation(v.via).Has(node) {
		a = Gone
	}
	// A backfill may have raised it. But that node may have refused before it got the key, which proves no loss.
	v.needed, _ = l.thresholds(v.op, v.via)
	v.replied |= 1 << node
	v.answers[a]++
	return true
}

// Said returns how many nodes gave that answer.
func (v *Tally) Said(a Answer) int { return int(v.answers[a]) }

// Needed returns how many nodes must say yes.
func (v *Tally) Needed() int { return v.needed }

// Pending returns how many nodes have neither answered nor failed.
func (v *Tally) Pending() int { return v.via.Nodes - v.replied.Len() }

func (v *Tally) refused() int { return v.Said(Gone) + v.Said(Others) + v.Said(WrongType) }

// Won reports whether a quorum did what it was asked.
func (v *Tally) Won() bool { return v.Said(Yes) >= v.needed }

// Lost reports whether so many nodes refused that the others are no quorum of the granting lock.
func (v *Tally) Lost() bool { return v.refused() > v.spare }

// Answered reports whether a quorum answered, yes or no.
func (v *Tally) Answered() bool { return v.Said(Yes)+v.refused() >= v.needed }

// RulesOut reports whether no quorum is left without that many nodes.
func (v *Tally) RulesOut(nodes int) bool { return nodes > v.via.Nodes-v.needed }

// OutOfReach reports whether an extend can't win through this lock, however often it is sent.
func (v *Tally) OutOfReach() bool { return v.op == Extend && v.RulesOut(v.refused()) }

// FencingTokenTooLow reports whether a quorum would have granted an acquire with a higher fencing token.
func (v *Tally) FencingTokenTooLow() bool { return !v.Won() && v.Said(Yes)+v.Said(Gone) >= v.needed }

// Decided reports whether the caller may stop waiting. A release waits for every node that works.
func (v *Tally) Decided() bool {
	return v.op == Acquire && v.acquireDecided() || v.op == Extend && v.extendDecided()
}

// acquireDecided reports whether an acquire has won, or cannot win and the reason is clear. If a quorum
// answered, others hold the lock; if no quorum can answer any more, it is an outage. After two refusals and
// one failure of five nodes it could still be either, so the lock waits for the other two. It also waits while
// the pending answers decide whether only the fencing token was too low, because then the key is free.
func (v *Tally) acquireDecided() bool {
	failed, taken := v.Said(Failed), v.Said(Others)+v.Said(WrongType)
	if v.Won() || v.RulesOut(failed) {
		return true
	}
	cannotWin := v.Answered() && v.RulesOut(v.refused()+failed)
	return cannotWin && (v.RulesOut(taken+failed) || v.FencingTokenTooLow())
}

// extendDecided reports whether an extend has won or lost, or the pending answers can bring neither.
func (v *Tally) extendDecided() bool {
	return v.Won() || v.Lost() || v.Said(Yes)+v.Pending() < v.needed && v.refused()+v.Pending() <= v.spare
}
