package server

import (
	"bytes"
	"strings"
	"testing"

	"driftlock/sim/internal/usercode/redis/resp"
)

// language has one script a line, about what gopher-lua does otherwise than the Lua of Redis. ARGV[1] is "3".
const language = `local a, b = 1, 2; a, b = b, a; return {a, b}
local prev, cur = 3, 5; prev, cur = cur, prev + cur; return {prev, cur}
local cur, prev = 7, 0; cur, prev = 0, cur; return {cur, prev}
local n = 0; local function add() n = n + 1 end; pcall(error, 'x'); add(); return n
local n = 0; local function add() n = n + 1 end; pcall(cjson.decode, '{'); add(); return n
local n = 0; local function add() n = n + 1 end; redis.pcall('incr'); add(); return n
return '010' + 0
return '08' + 0
return '1e3' + 0
return 010
return -7 % 3
return math.fmod(-7, 3)
local n = 0; for i = 1, '3' do n = n + i end; return n
local n = 0; for i = 1, ARGV[1] do n = n + i end; return n
return math.max(ARGV[1], 2)
return math.floor(ARGV[1])
return string.sub('abcdef', ARGV[1])
return string.rep('a', ARGV[1])
return {unpack({1, 2, 3, 4}, ARGV[1])}
return select(ARGV[1], 1, 2, 3)
return string.format('%d', ARGV[1])
return math.random(ARGV[1], ARGV[1])
return bit.band(ARGV[1], 1)
return -ARGV[1]
return ARGV[1] > 2
return ARGV[1] == 3
local t = {1, 2, 3}; table.remove(t, 5); return t
local t = {1, 2, 3}; table.remove(t, 0); return t
local t = {1, 2, 3}; t[#t] = nil; return table.remove(t)
local t = {3, 2, 1}; t[#t] = nil; table.sort(t); return t
local t = {1, 2, 3}; t[3] = nil; t[2] = nil; table.insert(t, 9); return t
local t = {a = 1, b = 2}; for k in pairs(t) do t[k] = nil end; return next(t) == nil
return table.getn({1, 2})
return {string.find('a:b', ':', 1, true)}
return {string.match('a:12', '^(%a):(%d+)$')}
return tonumber(string.match('abc', '%d+')) == nil
return (string.gsub('a b', '%s', 1))
return {string.gsub('aaa', 'a', 'x', 0)}
return {string.gsub('aaa', 'a', 'x', -1)}
local t = {}; for w in string.gmatch('a,b', '[^,]+') do t[#t + 1] = w end; return t
return {string.byte('abc')}
return string.upper('é')
return string.find('a-b', '[%w-]+')
return cjson.encode({})
return cjson.encode({1.5, 'a/b', 1e15})
return cjson.decode('[null]')[1] == cjson.null
redis.call('set', 'k', 1e15); return redis.call('get', 'k')
redis.call('set', 'k', 2^53); return redis.call('get', 'k')
redis.call('set', 'k', 1); return redis.call('pexpire', 'k', 1500.5)
error = 1; return 1
type = redis.call('type', 'none').ok; return type
next = 5; return next
x = 1; return x
local t = {1, 2}; t[1], t[2] = t[2], t[1]; return t
local i, t = 1, {}; i, t[i] = i + 1, 20; t[i], i = 30, 5; return {i, t[1], t[2]}
local a, b, c = 1, 2, 3; a, b, c = c, unpack({a, b}); return {a, b, c}
local a, b = 1, 2; a, b = b; return {a, b == nil}
local a = 1; local function f() a = 5 return 2 end; a = 3, f(); return a
local a, b = 1, 2; local function swap() a, b = b, a end; swap(); return {a, b}
local a, b = 1, 2; a, b = b and a + 5, a or b; return {a, b}
local a = 1; a, a = 2, 3; return a
local a = 1; a = {a, a + 1}; return a
local a, b = 1, false; a = b or a; b = a and not b; return {a, b}
local n = 0; local function add() n = n + 1 end; pcall(error); pcall(error, 'x'); add(); return n
local n = 0; local function add() n = n + 1 end; pcall(function() pcall(add) error('x') end); add(); return n
local f; pcall(function() local n = 7; f = function() return n end; error('x') end); local a, b, c, d = 1, 2, 3, 4; return f()
local n = 0; local ok, e = xpcall(function() n = 1; error({}) end, function() n = n + 1; return 9 end); return {ok, e, n}
return {xpcall(function() return 1, 2 end, error)}
return {pcall(function(...) return select('#', ...), ... end, 1, 2)}
local function f() local ok, e = pcall(f); if not ok then error(e, 0) end end; return pcall(f) == false
return {pcall(error, 'x', 0)}
return {(pcall(nil)), 1}
return {'010' - 1, '010' * '2', '010' / 2, '011' % 4, '010' ^ 2, -'010', '0x10' + 0, ' 5 ' + 0, '-7' % 3}
return '1_0' + 0
return '0b1' + 0
return 'a' + 1
return '1' + setmetatable({}, {__add = function() return 5 end})
return {0010, 0x10, 00.5 * 4, 0, 0e1}
local n = 0; for i = ARGV[1], '010', '2' do n = n + i end; return n
for i = 1, 'x' do end
return {math.floor('010'), bit.bor('010', 0), bit.tohex(255, '2'), string.format('%d %s', '010', '010'), tonumber('11', '2')}
return {string.char('65'), string.byte('abc', '2'), string.find('abca', 'a', '2'), string.match('a1b2', '%d', ARGV[1])}
local t = {1, 2, 3, 4}; table.insert(t, '1', '5'); return {table.remove(t, ARGV[1]), table.concat(t, 0, '1', '2')}
table.insert({}, 1, 2, 3)
return {select('#', table.remove({})), select('#', string.match('a', 'b')), select('#', string.find('a', 'b'))}
local t = {1, 2, 3}; t[3] = nil; table.remove(t, 1); table.insert(t, 1, 9); t[#t + 1] = 4; return t
local t = {1, 3, 2}; table.sort(t, nil); table.sort(t, function(a, b) return a > b end); return t
return {{string.byte('abc', -1)}, {string.byte('abc', 0)}, {string.byte('abc', 0, 2)}, {string.byte('abc', 2, 9)}}
return {string.upper('az{\255'), string.lower('AZ[É'), string.reverse('abc'), ('x'):rep(2), string.len(12)}
return {{string.find('abc', '', 2)}, {string.find('abc', 'c', 9, true)}, {string.find('a.c', '.', -2, true, 1)}}
return {string.sub('abc', 0), string.sub('abc', -2), string.sub('abc', -9, 2), string.sub('abc', 2, -9), string.sub('abc', 3, 2)}
return {string.match('a-b_c d', '[%w-_]+'), string.match('a-]', '[]-]+'), string.match('x-a', '[-a-c]+'), string.match('a-b', '[^-]+')}
return {string.match('f(a[b-])', '%b()'), string.match('a[-]', '%[%-%]'), string.find('[a-]', '[a-]', 1, true)}
return {string.gsub('abc', '%w', '%0%0', '2'), string.gsub('abc', '', '-'), string.gsub('a.b', '%.', '%%'), (string.gsub(123, 2, 4))}
return {(string.gsub('ab', '%w', {a = 1})), (string.gsub('ab', '%w', function(c) if c == 'a' then return 'x' end end))}
local t = {}; for k, v in string.gmatch('a=1,b=2', '(%w)=(%w)') do t[#t + 1] = k .. v end; return t
return {string.match('abc', '()b()'), string.match('  a ', '^%s*(.-)%s*$'), string.match('ab', 'b', -1)}
return {struct.pack('HHc0', 3, '2', 'ab'), struct.pack('>bBhHiIlLT', -1, 255, -2, 2, -3, 3, -4, 2^63, 5.9), struct.pack('s c2x', 12, 'abc')}
return {struct.pack('<i3>I3 i16', -2, 70000, -1), struct.pack('fd>fd', 1.5, 0.1, -2, 1e300), struct.pack('!bdb!2ib!4i3', 1, 2, 3, 4, 5, 6)}
return {struct.unpack('>bBhHi3I3l', struct.pack('>bBhHi3I3l', -1, -1, -2, -2, -3, -3, -4))}
return {struct.unpack('Hc0Hc0H', struct.pack('Hc0Hc0H', 2, 'ab', 0, '', 7))}
return {struct.unpack('!bd>fsxc2', struct.pack('!bd>fsxc2', 1, 2^40, 3, 'a', 'bc'))}
return {struct.unpack('c', 'abcd', ARGV[1])}
return {struct.size('bhil'), struct.size('!bhbl'), struct.size('c10x'), struct.size('')}
return struct.size('s')
return struct.size('i33')
return struct.size('!3')
return struct.size('h?')
return struct.pack('c3', 'ab')
return struct.pack('i')
return struct.pack('i', 'x')
return struct.unpack('i', 'abc')
return struct.unpack('s', 'abc')
return struct.unpack('c0', '1', 1)
return struct.unpack('bc0', '\255a')
return struct.unpack('b', 'a', 0)
return struct.unpack('s', 'a', 9)
function type() end
redis.call = 1
string.len = nil
function math.f() end
function cjson:f() end
local t = table; t.x, t.y = 1, 2
_G.type = 1
rawset(_G, 'x', 1)
setmetatable(_G, nil)
KEYS = {}
local t = {}; function t.f() return 1 end; function t:g() return self.f() end; ARGV[1] = 2; return {t:g(), ARGV[1], _G.type(1)}
return {type(1), string.len('a'), next({}) == nil}`

// The scripts share a server, as they would change each other's results if they could. Errors may have other texts.
func TestSameLanguageAsRedis(t *testing.T) {
	onEachRedis(t, func(t *testing.T, addr string) {
		ours, real := stillConn{machine: newStillMachine()}, dialReal(t, addr)
		defer real.Close()
		for text := range strings.SplitSeq(language, "\n") {
			ours.send("eval", text, "0", "3")
			got, want := ours.replies()[0], real.do("eval", text, "0", "3")
			bothFail := resp.IsError(got) && resp.IsError(want)
			if got, want := got.AppendTo(nil, 2), want.AppendTo(nil, 2); !bothFail && !bytes.Equal(got, want) {
				t.Errorf("%s\n\tgives %q\n\twant  %q", text, got, want)
			}
		}
		if len(ours.machine.lacked) > 0 {
			t.Errorf("not simulated: %q", ours.machine.lacked)
		}
	})
}
