// Not simulated: the lock in production.

package redisnode

import (
	"driftlock/internal/lock/protocol"
	"driftlock/redlock/internal/waitlist"

	"github.com/redis/go-redis/v9"
)

// Redis has the same channels in all of its databases. So a fairness request names its database, and a lock on a key of the
// same name in another database ignores it.

// selectedDatabase returns the database that the client selects. It is not known behind a wrapper that hides the client's
// options. Such a node names no database in its fairness requests, and receives those of all databases.
func (n *Node) selectedDatabase() (db int, isKnown bool) {
	c, isKnown := n.client.(interface{ Options() *redis.Options })
	if !isKnown {
		return 0, false
	}
	return c.Options().DB, true
}

// withDatabase returns r, or a copy of it whose fairness request names the database. Other nodes share r.
func (n *Node) withDatabase(r *protocol.Request) *protocol.Request {
	if r.Plea == "" {
		return r
	}
	db, isKnown := n.selectedDatabase()
	if !isKnown {
		return r
	}
	named := *r
	named.Plea = waitlist.InDatabase(r.Plea, db)
	return &named
}

// isForOtherDatabase reports whether a message is a fairness request for a key of the same name in another database.
func (n *Node) isForOtherDatabase(message string) bool {
	db, isKnown := n.selectedDatabase()
	return isKnown && waitlist.IsForOtherDatabase(message, db)
}
