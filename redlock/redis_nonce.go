// Not simulated: the lock in production.

package redlock

// Some versions of go-redis keep a connection whose handshake has timed out. The late replies to the handshake then go
// to the next commands, so a SET that was refused can read OK. With those versions every request is a script that
// returns a nonce with its result, and a reply without that nonce counts as no answer.

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

// errStrayReply is the failure of a request that got the reply to another.
var errStrayReply = errors.New("go-redis returned the reply to another command (CVE-2025-29923): upgrade it to 9.7.3 or later")

// newNonce returns a text that no other command on the client has, or "" if the client needs none. The time tells
// apart two nodes that share a client and a token. A random number would keep a simulation from repeating.
func (n *redisNode) newNonce(r *Request) string {
	if !n.needsNonces {
		return ""
	}
	return fmt.Sprint(r.Owner, " ", n.nonces.Add(1), " ", time.Now().UnixNano())
}

// echoNonce wraps a script, so that it returns three strings: its status, its fencing token, and its last argument.
func echoNonce(script string) string {
	return `
local function run()` + script + `
end
local reply = run()
if type(reply) ~= 'table' then
	reply = {reply, '0'}
end
if reply.err then
	return reply
end
return {tostring(reply[1]), reply[2], ARGV[#ARGV]}`
}

// provenReply translates the result of such a script.
func provenReply(result []string, nonce string) Reply {
	if len(result) != 3 || result[2] != nonce {
		return failedReply(errStrayReply)
	}
	status, _ := strconv.ParseUint(result[0], 10, 8)
	fence, _ := strconv.ParseUint(result[1], 10, 64)
	return Reply{Status: Status(status), Fence: fence}
}

// acquireWithoutScripts replaces each plain acquire whose script the server has forbidden. It sends a SET, and a GET
// behind it: no reply can have the owner's value unless this server has had the key.
func (n *redisNode) acquireWithoutScripts(ctx context.Context, reqs []*Request, cmds []*command) {
	var pairs []*command
	for i, r := range reqs {
		if r.Op == OpAcquire && r.Fence == 0 && cmds[i].nonce != "" && cmds[i].isForbidden() {
			get := &command{Cmder: redis.NewStringCmd(context.Background(), "get", r.Key)}
			cmds[i] = newCommand(r, false, "")
			cmds[i].isProven = func() bool { return get.Cmder.(*redis.StringCmd).Val() == r.Owner }
			pairs = append(pairs, cmds[i], get)
		}
	}
	n.send(ctx, pairs)
}
