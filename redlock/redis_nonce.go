// Not simulated: the lock in production.

package redlock

// Some versions of go-redis can give a command the reply to another, so a SET that was refused can read OK. That happens
// after a handshake that has timed out, or when a maintenance notification hands a connection to another server. While
// it can happen, every request is a script that returns a nonce with its result, and a reply without that nonce counts
// as no answer.

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/internal/goredis"
	"driftlock/internal/lock/simhook"
)

// errStrayReply is the failure of a request whose reply lacks its proof.
var errStrayReply = errors.New("the reply may be that to another command, because this version of go-redis can " +
	"mix them up: upgrade it to 9.24.1 or later")

// A proofNeed says whether the replies to a batch must prove that they answer its requests.
type proofNeed int

const (
	proofNeedless proofNeed = iota
	proofNeeded

	// The client asks for notifications, and no server has answered yet. Most refuse them in the handshake. So an
	// acquire has no nonce, and is proven afterwards if the server has accepted. Hooks and mocks thus see a script
	// in place of a SET only if notifications can really come.
	proofUndecided
)

// proofs decides for one client whether its replies need a proof, and makes the nonces.
type proofs struct {
	always bool // a late handshake can mix up replies

	afterHandoffs     atomic.Bool // a handoff can mix up replies; false for good once notifications are off
	notificationsOn   func() bool // nil: the client does not tell
	serverHasAccepted atomic.Bool // it stays true: a handoff to a server that refuses notifications turns them off

	nonces atomic.Uint64 // how many it has made
}

func (p *proofs) init(client redis.UniversalClient, version string) {
	p.always = goredis.MixesUpReplies(version)
	if goredis.MixesUpRepliesInHandoffs(version) {
		p.afterHandoffs.Store(true)
		p.notificationsOn = goredis.NotificationsSwitch(client)
	}
}

func (p *proofs) need() proofNeed {
	switch {
	case p.always:
		return proofNeeded
	case !p.afterHandoffs.Load():
		return proofNeedless
	case simhook.InSimulation(): // its servers send no notifications, and saved failures name the commands
		return proofNeedless
	case p.notificationsOn == nil, p.serverHasAccepted.Load():
		return proofNeeded
	case p.notificationsOn():
		return proofUndecided
	}
	p.afterHandoffs.Store(false)
	return proofNeedless
}

// newNonce returns a text that no other command on the client has, or "" if the request needs none. The time tells
// apart two nodes that share a client and a token. A random number would keep a simulation from repeating.
func (p *proofs) newNonce(need proofNeed, r *Request) string {
	if need == proofNeedless || need == proofUndecided && r.Op == OpAcquire {
		return ""
	}
	return r.Owner + " " + strconv.FormatUint(p.nonces.Add(1), 10) + " " + strconv.FormatInt(time.Now().UnixNano(), 10)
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
// behind it.
func (n *redisNode) acquireWithoutScripts(ctx context.Context, reqs []*Request, cmds []*command) {
	var pairs []*command
	for i, r := range reqs {
		if r.Op == OpAcquire && r.Fence == 0 && cmds[i].nonce != "" && cmds[i].isForbidden() {
			cmds[i] = newCommand(r, false, "")
			pairs = append(pairs, cmds[i], cmds[i].proveByGet(r))
		}
	}
	n.send(ctx, pairs)
}

// proveAfterwards sends a GET for each acquire that was granted without a nonce, unless the handshake has turned
// notifications off.
func (n *redisNode) proveAfterwards(ctx context.Context, reqs []*Request, cmds []*command) {
	if n.proofs.need() == proofNeedless {
		return
	}
	var gets []*command
	for i, c := range cmds {
		if c.nonce == "" && isYes(c.reply().Status) {
			gets = append(gets, c.proveByGet(reqs[i]))
		}
	}
	n.send(ctx, gets)
	if slices.ContainsFunc(cmds, func(c *command) bool { return isYes(c.reply().Status) }) {
		n.proofs.serverHasAccepted.Store(true)
	}
}

// proveByGet returns a GET, on whose reply the yes to the acquire c then depends. No reply can have the owner's value
// unless this server has had the key.
func (c *command) proveByGet(r *Request) *command {
	get := redis.NewStringCmd(context.Background(), "get", r.Key)
	c.isProven = func() bool { return get.Val() == r.Owner }
	return &command{Cmder: get}
}
