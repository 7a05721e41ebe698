package verdict

import (
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// wrongOwner finds a release or an extension that changes the key of another lock. B is the key that
// the node had at that moment. Flawed locks may use one owner value for several locks.
func wrongOwner(c *Checker, e *history.Event, b *Block) {
	if b.set.Owner == e.Owner && !ofAnother(c, e, b) {
		return
	}
	if overConnection := e.Proc >= 0; overConnection && !c.isLock(e.Key) {
		return
	}
	key := c.h.Text(e.Key)
	c.broke(Violation{Invariant: scenario.WrongOwner, At: e.At, Key: key}, 1e9,
		"%s's %s of %q changed a key on %s that belongs to another lock, at %v", c.client(e), node.OpName(e.Op), key, c.sc.Nodes[e.Node].Name, e.At)
}

// ofAnother reports whether a key belongs to another attempt, although it has the owner value of
// e.
func ofAnother(c *Checker, e *history.Event, b *Block) bool {
	attempts := 0 // of the client, with this owner value
	for n := c.owners[e.Owner].attempt; n > 0; n = c.attempts[n].before {
		if c.attempts[n].Client == e.Client {
			attempts++
		}
	}
	if b.set.Kind == history.Holds || b.set.Client == e.Client {
		// A key that had expired may be back because its node's clock was set back.
		// Then an extend begins the block, and one that was sent before may come later.
		return e.Nth < b.set.Nth && attempts > 1
	}
	return attempts > 0
}
