// Not simulated: the lock in production.

package redisnode

// The Lua scripts that release, extend, and acquire with a fencing token.

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// A script does what no command of Redis does. Each returns a Status.
//
// A script writes before it says yes. Otherwise a replica would vote with the key of its primary.
type script struct{ byText, byHash []any }

func newScript(text string) script {
	return script{[]any{"eval", text}, []any{"evalsha", redis.NewScript(text).Hash()}}
}

// command returns a call of the script. Args are the number of keys, the keys and the arguments.
func (s *script) command(byHash bool, args ...any) *command {
	call := s.byText
	if byHash {
		call = s.byHash
	}
	return &command{Cmder: redis.NewCmd(context.Background(), slices.Concat(call, args)...), byHash: byHash}
}

const ifHeld = `
local holder = redis.call('get', KEYS[1])
if holder ~= ARGV[1] then
	return holder and 3 or 2 -- Others or Gone
end`

var (
	// releaseScript also returns how many subscribers it has woken, if there are any. That shows the lock its rivals.
	releaseScript = newScript(ifHeld + `
redis.call('del', KEYS[1])
if ARGV[2] == 'wake' then
	local listeners = redis.pcall('spublish', KEYS[1], '') -- a user without the right to do so still releases
	if type(listeners) == 'number' and listeners > 0 then
		return {1, listeners}
	end
end
return 1`)

	// fairnessScript releases an attempt that has failed, and publishes a fairness request whoever holds the key. See
	// WithTurns.
	fairnessScript = newScript(`
redis.pcall('spublish', KEYS[1], ARGV[2])` + ifHeld + `
redis.call('del', KEYS[1])
return 1`)

	extendScript = newScript(ifHeld + `
local reply = redis.pcall('pexpire', KEYS[1], ARGV[2], 'gt') -- never shorten a key
if type(reply) == 'number' then
	return 1
end
if type(reply) == 'table' and not string.find(reply.err, 'number of arg') then
	return reply
end
local left = redis.call('pttl', KEYS[1]) -- Redis 6 has no GT
if left >= 0 then -- always a write, which a replica refuses
	redis.call('pexpire', KEYS[1], math.max(left, tonumber(ARGV[2])))
end
return 1`)

	// fencedScript acquires with a fencing token. It also returns the highest token that was
	// accepted. Tokens are decimal strings and are compared as such, because Lua's own are
	// exact only up to 2⁵³.
	fencedScript = newScript(`
local owner, ttl, fence = ARGV[1], ARGV[2], ARGV[3]
local holder = redis.call('get', KEYS[1])
local stored = redis.call('get', KEYS[2])
local highest = stored or '0'
if holder then
	-- The condition never holds, so this writes nothing. But a replica refuses it. So does a server
	-- that is full, which may still say that another client has the lock.
	local reply = redis.pcall('set', KEYS[2], highest, stored and 'nx' or 'xx')
	if type(reply) == 'table' and (holder == owner or string.find(reply.err, 'READONLY')) then
		return reply
	end
	return {holder == owner and 4 or 3, highest} -- Ours or Others
end
if #fence < #highest or #fence == #highest and fence <= highest then
	return {2, highest}
end
redis.call('set', KEYS[1], owner, 'px', ttl)
redis.call('set', KEYS[2], fence)
return {1, fence}`)
)

// IsFenceKey reports whether name is the FenceKey of some key.
func IsFenceKey(name string) bool {
	stem, hasSuffix := strings.CutSuffix(name, ":fence")
	if !hasSuffix {
		return false
	}
	inBraces := strings.TrimSuffix(strings.TrimPrefix(stem, "{"), "}")
	return FenceKey(stem) == name || FenceKey(inBraces) == name
}

// ErrScriptRefused is in the reply of a server that forbids a script, or a command in it.
var ErrScriptRefused = errors.New("the server forbids the lock's script, so its keys stay until they expire " +
	"(allow EVAL, GET, DEL and PEXPIRE)")

// FenceKey implements redlock.FenceKey.
func FenceKey(key string) string {
	if _, tag, ok := strings.Cut(key, "{"); ok && strings.IndexByte(tag, '}') > 0 { // it has a hash tag
		return key + ":fence"
	}
	return "{" + key + "}:fence"
}
