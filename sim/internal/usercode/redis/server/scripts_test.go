package server

import (
	"strings"
	"testing"

	"driftlock/sim/internal/usercode/redis/resp"
)

// sameScripts has one script a line. Redis gives the same reply, to the letter.
const sameScripts = `return {1, 'a', {2}, false, 3.9, true, nil, 4}
return {tostring(1700000000123456), '' .. 1700000000123456, tostring(0.1 + 0.2), 1 .. 2 .. 'x', tostring(1e14)}
local function f(n) return n .. ':' .. (n / 3) end return f(1700000000123456)
return {table.concat({1700000000123456, 'a'}, ','), string.sub(1700000000123456, 1, 5), tostring(math.huge)}
return {tonumber('1e3'), tonumber('010'), tonumber(' 0x1f '), tonumber('z', 36), tonumber('1_0') or 'no'}
return {tonumber(redis.call('get', 'none')) or 5, tonumber('') or 6, '10' + 1, -7 % 3, math.fmod(-7, 3)}
return string.format('%d %s %.0f %5.2f %g %x %q %05d %c %%', '12', 12, 2^53, 1/3, 1e7/3, 255, 'a"b', 3.7, 65)
return {string.match('a:12', '(%a):(%d+)'), string.find('abc', 'c', 1, true), (string.gsub('aXa', 'a', 'b'))}
local t = {} for w in ('a b'):gmatch('%a') do table.insert(t, 1, w) end table.sort(t) return t
local t = {1, 2, 3} table.remove(t, 1) t[#t] = nil return {#t, table.getn(t), select('#', unpack({1, 2}))}
local n = 0 table.foreach({a = 1}, function(_, v) n = n + v end) return n + table.foreachi({5}, math.max)
return {bit.band(7, 3, 1), bit.bor(1, 2), bit.bxor(1, 3), bit.bnot(0), bit.lshift(1, 31), bit.rshift(-1, 28)}
return {bit.arshift(-8, 1), bit.rol(1, 33), bit.ror(1, 1), bit.bswap(1), bit.tobit(2^32 + 1), bit.tohex(255, -4)}
return cjson.encode({1, 'a/b\n\1é', {}, {x = true}, cjson.null, 1700000000123456, 0.5, {[3] = 1}})
local v = cjson.decode(' {"a": [1, null, "\\u00e9\\n\255"], "b": {}} ') return {v.a[2] == cjson.null, v.a, #v.b}
return {(pcall(cjson.decode, '{')), (pcall(cjson.decode, '1 2')), (pcall(cjson.encode, {[99] = 1})), 1}
redis.log(redis.LOG_DEBUG, 'x') redis.set_repl(redis.REPL_ALL) return {redis.replicate_commands(), redis.sha1hex('')}
return {type(math.random()), math.random(3, 3), redis.acl_check_cmd('get', 'k'), redis.breakpoint()}
return {redis.error_reply('MY err'), redis.error_reply('word'), redis.status_reply('fine'), {err = 'raw'}}
return redis.call('set', 'f', 'v', 'px', 10.5)
redis.call('set', 'n', 1700000000123456) return redis.call('get', 'n')
redis.call('zadd', 'z', 946684800000000, 'a', 1.5, 'b') return redis.call('zrange', 'z', 0, -1, 'withscores')
redis.setresp(3) redis.call('hset', 'h', 'a', 1) return {redis.call('hgetall', 'h'), redis.call('zscore', 'z', 'b')}
redis.setresp(3) redis.call('sadd', 's', 'a') return {redis.call('smembers', 's'), redis.call('get', 'no') == nil}
redis.call('psetex', 'e', 5000, 'v') return (redis.call('pexpiretime', 'e') / 1000 - redis.call('time')[1]) / 100
redis.call('select', 1) return redis.call('exists', 'e')
return redis.call('exists', 'e')
return {pcall(redis.call, 'incr', 'h')}
return {redis.pcall('nosuch'), redis.pcall('get'), redis.pcall('multi'), redis.pcall(), redis.pcall('get', {})}
return {(pcall(unpack, {}, 1, 7000)), (pcall(unpack, {}, 1, 9000)), 1}
error('mine')
error({err = 'MY mine'})
mine = 1
return mine
return redis.call('incr', 'h')`

func TestSameScriptsAsRedis(t *testing.T) {
	scripts := append(strings.Split(sameScripts, "\n"),
		"#!lua\nreturn 1", "#!lua flags=no-writes\nreturn redis.call('del', 'k')", "#!lua flags=odd\nreturn 1")
	onEachRedis(t, func(t *testing.T, addr string) {
		tw := newTwins(t, addr, "2", "3")
		defer tw.close()
		for _, text := range scripts {
			tw.log = nil
			tw.do(0, "eval", text, "0")
			tw.do(1, "eval", text, "0")
			if len(tw.machine.lacked) > 0 {
				t.Errorf("%s: not simulated: %q", text, tw.machine.lacked)
			}
		}
	})
}

func TestResultThatContainsItself(t *testing.T) {
	c := stillConn{machine: newStillMachine()}
	c.send("eval", "local t = {} t[1], t[2] = t, t return t", "0")
	if items := resp.Items(c.replies()[0]); len(items) != 2 || !resp.IsError(items[1]) {
		t.Errorf("%.100v", items)
	}
}
