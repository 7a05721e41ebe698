package redisnode

import (
	"time"

	"driftlock/internal/lock/protocol"
	"driftlock/internal/simhook"
)

// requireDate is how a Redis node treats a token that was not taken from the date, because a wrapper has hidden the node
// from its lock. It tells the lock, and calls the token too low. The call then releases the key, and asks again at once.
func requireDate(req *protocol.Request, reply *protocol.Reply) {
	if req.Extra.HidesRedis == nil || DateForTokens().IsZero() {
		return
	}
	req.Extra.HidesRedis.Store(true)
	if reply.Status == protocol.Done {
		reply.Status = protocol.Gone
	}
}

// DateForTokens is time.Now, except on a simulated machine whose scenario has tokens that count from 1.
//
// Deterministic: code that builds a lock over Redis clients runs in a bubble, where package time is simulated.
func DateForTokens() time.Time {
	if servers := simhook.CurrentServers(); servers != nil && !servers.TellStart() {
		return time.Time{}
	}
	return time.Now()
}
