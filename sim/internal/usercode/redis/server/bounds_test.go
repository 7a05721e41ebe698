package server

import (
	"strings"
	"testing"
)

func TestSameBoundsAsRedis(t *testing.T) {
	const commands = `zadd z -inf a 1 b inf c;zrangebyscore z (-inf (+inf;zrevrangebyscore z (+INF -inf;zcount z (-inf inf
		zrange z (-inf +inf byscore;zrangestore y z (-inf 1 byscore;zrangebyscore z nan 1;zcount z 1 (NaN
		zrange z nan 1 byscore;zremrangebyscore z nan 1;zremrangebyscore z (-inf (+inf;hset h a 1;sadd s a
		zrandmember z -9223372036854770000 withscores;zrandmember z -9223372036854775808;zrandmember none -2000000
		zrandmember z 9223372036854770000;hrandfield h -9223372036854770000 withvalues;srandmember s -9223372036854775808`
	onEachRedis(t, func(t *testing.T, addr string) {
		tw := newTwins(t, addr, "2")
		defer tw.close()
		for _, line := range strings.FieldsFunc(commands, func(c rune) bool { return c == ';' || c == '\n' }) {
			if tw.do(0, strings.Fields(line)...); len(tw.machine.lacked) > 0 {
				t.Errorf("%s: not simulated", line)
			}
		}
	})
}
