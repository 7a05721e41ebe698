// Not simulated: the lock in production.

package redisnode

import (
	"context"
	"driftlock/internal/lock/batch"
	"driftlock/internal/lock/store"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"

	"github.com/redis/go-redis/v9"
)

var _ batch.RedisServer = (*RedisNode)(nil)

type RedisNode struct {
	client  redis.UniversalClient
	cluster *slotMap // nil: one server
	shard   string   // its address, if the node is one primary of a cluster; see lifeQuery

	life          *lifeCache
	subscriptions subscriptions
}

// shards returns nil unless the node is a cluster.
func (n *RedisNode) Shards() batch.ShardMap {
	if n.cluster == nil {
		return nil
	}
	return n.cluster
}

// A command is the Redis command for a request.
type Command struct {
	redis.Cmder
	byHash bool // a script that the server may not know
	wakes  bool // a release whose answer may count subscribers

	unwritten *atomic.Bool // see withUnwritten; nil: no caller wants to know

	key       string
	wantsLife bool
	life      *store.Life // see sendWithInfo
}

func newCommand(r *store.Request, byHash bool) *Command {
	c := commandFor(r, byHash)
	c.key, c.wantsLife = r.Key, r.Lives != nil
	return c
}

func commandFor(r *store.Request, byHash bool) *Command {
	ttl := r.TTL.Milliseconds()
	switch {
	case r.Op == store.OpAcquire && r.Fence == 0:
		// To a BoolCmd a refusal is no error.
		return &Command{Cmder: redis.NewBoolCmd(context.Background(), "set", r.Key, r.Owner, "px", ttl, "nx")}
	case r.Op == store.OpAcquire:
		return fencedScript.command(byHash, 2, r.Key, FenceKey(r.Key), r.Owner, ttl, strconv.FormatUint(r.Fence, 10))
	case r.Op == store.OpExtend:
		return extendScript.command(byHash, 1, r.Key, r.Owner, ttl)
	case r.Wake:
		c := releaseScript.command(byHash, 1, r.Key, r.Owner, "wake")
		c.wakes = true
		return c
	case r.Plea != "":
		return pleaScript.command(byHash, 1, r.Key, r.Owner, r.Plea)
	}
	return releaseScript.command(byHash, 1, r.Key, r.Owner)
}

// Do implements Node.
func (n *RedisNode) Do(reqs []*store.Request, replies []store.Reply) {
	n.DoUntil(context.Background(), reqs, replies)
}

// do is Do, but takes no further connection once ctx has ended.
func (n *RedisNode) DoUntil(ctx context.Context, reqs []*store.Request, replies []store.Reply) {
	cmds := make([]*Command, len(reqs))
	for i, r := range reqs {
		cmds[i] = newCommand(n.withDatabase(r), true)
	}
	n.sendWithInfo(ctx, cmds)
	n.sendWithInfo(ctx, n.repeatWithText(reqs, cmds))
	for i, c := range cmds {
		replies[i] = c.reply()
		replies[i].Life = c.life
		demandDate(reqs[i], &replies[i])
		if c.wrongType() && reqs[i].Op != store.OpAcquire { // of a fenced acquire, it may be the other key
			replies[i] = store.Reply{Status: store.WrongType}
			continue
		}
		if c.failedWith("NOPERM") || c.wrongType() {
			replies[i].Err = fmt.Errorf("%w (the request uses %s)", replies[i].Err, keysOf(reqs[i]))
		}
		if reqs[i].Op == store.OpRelease && c.isForbidden() {
			replies[i].Err = fmt.Errorf("%w: %w", ErrScriptRefused, replies[i].Err)
		}
		if isTimeout(c.Err()) && batch.MayArriveLate(replies[i].Err) && c.unwritten != nil && c.unwritten.Load() {
			replies[i].Err = fmt.Errorf("%w: %w", batch.ErrNoConnection, redact(c.Err()))
		}
		if c.Err() != nil && n.cluster != nil {
			n.cluster.Reload() // a replica may have taken over
		}
	}
	if _, oneServer := n.client.(interface{ Options() *redis.Options }); !oneServer { // a wrapper may hide a cluster
		doubtEarlierErrors(cmds, replies)
	}
}

// repeatWithText replaces the commands that must be sent again with the text of their scripts, and returns the new ones.
//
// The later commands of a key have overtaken a script that did not run. If the server has refused one of them, the order
// may be why, as for an acquire behind a release. A refusal has changed nothing, so that command is sent again too.
func (n *RedisNode) repeatWithText(reqs []*store.Request, cmds []*Command) (again []*Command) {
	if !slices.ContainsFunc(cmds, (*Command).needsText) {
		return nil
	}
	overtaken := map[string]bool{}
	for i, c := range cmds {
		key, status := reqs[i].Key, c.reply().Status
		wasRefused := status == store.Others || status == store.Gone
		if c.needsText() || overtaken[key] && wasRefused {
			overtaken[key] = true
			cmds[i] = newCommand(n.withDatabase(reqs[i]), false)
			again = append(again, cmds[i])
		}
	}
	return again
}

// needsText reports whether a script did not run by its hash: the server does not know the script, the
// user may not call EVALSHA, or the server or a proxy has no such command.
func (c *Command) needsText() bool {
	return c.byHash && (c.failedWith("NOSCRIPT") || c.failedWith("NOPERM") || c.failedWith("unknown command"))
}

// errorCode matches the code of a server's error, such as NOPERM. If a command of a script has failed, Redis 6 puts
// ERR and the script's line before that command's error.
var errorCode = regexp.MustCompile(`^(?:.*@user_script: ?\d+: -?)?([A-Z]{3,})(?: |$)`)

// code returns the code of the error that the server has returned for c, and "" if there is no such error.
func (c *Command) code() string {
	if c.Err() == nil {
		return ""
	}
	refusal, ok := errors.AsType[redis.Error](c.Err())
	if !ok {
		return ""
	}
	if match := errorCode.FindStringSubmatch(refusal.Error()); match != nil {
		return match[1]
	}
	return "ERR" // some proxies send no code
}

// forbidden matches how servers and proxies refuse a command for good under the general code ERR.
var forbidden = regexp.MustCompile(`(?i)NOPERM|ACL failure|can't run this command|unknown (\w+ )?command|` +
	`not allowed|disabled|unsupported|not supported`)

// isForbidden reports whether the server's settings rule out c, or a command in its script.
func (c *Command) isForbidden() bool {
	code := c.code()
	return code == "NOPERM" || code == "ERR" && forbidden.MatchString(c.Err().Error())
}

func (c *Command) failedWith(prefix string) bool {
	return c.Err() != nil && redis.HasErrorPrefix(c.Err(), prefix)
}

// wrongType reports whether a script found a key that is no string. Kvrocks puts ERR before the code.
func (c *Command) wrongType() bool { return c.code() == "WRONGTYPE" || c.failedWith("WRONGTYPE ") }

// keysOf names the keys that a request touches. Redis does not say which one it refused.
func keysOf(r *store.Request) string {
	if r.Op == store.OpAcquire && r.Fence > 0 {
		return fmt.Sprintf("the keys %.200q and %.200q", r.Key, FenceKey(r.Key))
	}
	return fmt.Sprintf("the key %.200q", r.Key)
}

// reply translates the answer to c.
func (c *Command) reply() store.Reply {
	if err := c.Err(); err != nil {
		return failedReply(redact(err))
	}
	if set, ok := c.Cmder.(*redis.BoolCmd); ok {
		if !set.Val() {
			return store.Reply{Status: store.Others}
		}
		return store.Reply{Status: store.Done}
	}
	answer, number := c.Cmder.(*redis.Cmd).Val(), uint64(0)
	if pair, ok := answer.([]any); ok && len(pair) == 2 {
		answer = pair[0]
		number, _ = strconv.ParseUint(fmt.Sprint(pair[1]), 10, 64)
	}
	status, ok := answer.(int64)
	if !ok {
		return failedReply(fmt.Errorf("unexpected answer %v", answer))
	}
	if c.wakes {
		return store.Reply{Status: store.Status(status), Listeners: uint8(min(number, math.MaxUint8))}
	}
	return store.Reply{Status: store.Status(status), Fence: number}
}

// failedReply returns the reply for a command that ended with err.
func failedReply(err error) store.Reply {
	var op *net.OpError
	var server redis.Error
	switch {
	case errors.As(err, &server):
	case errors.As(err, &op) && op.Op == "dial", isPoolFull(err), errors.Is(err, redis.ErrClosed):
		err = fmt.Errorf("%w: %w", store.ErrUnsent, err)
	case errors.Is(err, io.EOF), errors.Is(err, syscall.EPIPE), errors.Is(err, syscall.ECONNRESET):
		err = fmt.Errorf("%w: the server closed the connection (does it have too many clients?): %w", store.ErrNoAnswer, err)
	default:
		err = fmt.Errorf("%w: %w", store.ErrNoAnswer, err)
	}
	return store.Reply{Err: err}
}

func isPoolFull(err error) bool {
	return errors.Is(err, redis.ErrPoolTimeout) || errors.Is(err, redis.ErrPoolExhausted)
}

// NewNode returns a node over client.
func NewNode(client redis.UniversalClient) store.Node {
	n := &RedisNode{client: client, life: LifeCacheOf(client)}
	if c, ok := client.(clusterClient); ok {
		n.cluster = newSlotMap(c)
	}
	return n
}
