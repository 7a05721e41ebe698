package wire

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/usercode/sql/sqltext"

	"pgregory.net/rapid"
)

func packet(body string) Packet { return newPacket(0, []byte(body)) }

func ok(changed byte, status Status) Packet {
	return newPacket(1, []byte{markOK, changed, 0, byte(status), 0, 0, 0})
}

func failure(code uint16, state string) Packet { return NewRefusal(code, "#"+state+"no") }

var (
	eof    = packet("\xfe\x00\x00\x02\x00")
	column = packet("\x00\x00\x00\x00\x01n\x00" + "\x0c\x00\x00\x00\x00\x00\x00" + "\x03\x00\x00") // an INT
)

func loggedIn(t *testing.T) *Conversation {
	c := NewConversation(sqltext.NewReader(sqltext.MySQL, nil))
	c.Answered(packet("greeting"))
	if _, isCall := c.Sent(OwnLogin("").Packet("plugin")); isCall || len(c.Answered(ok(0, autocommit))) > 0 {
		t.Fatal("the login is a call")
	}
	return c
}

// exchange returns the call of a write and its answers, which arrive byte by byte.
func (c *Conversation) exchange(request Packet, answer ...Packet) string {
	call, _ := c.Sent(request)
	text := call.Text
	for _, b := range slices.Concat(answer...) {
		for _, a := range c.Answered([]byte{b}) {
			if a.Unannounced != nil {
				text += a.Unannounced.Text
			}
			result := map[history.Result]string{history.Nothing: ", nothing", history.Errored: ", wrong", history.Postponed: ", cut"}[a.Result]
			text += " → " + a.Reply + result + map[bool]string{true: ", wrote"}[a.Wrote]
		}
	}
	return text
}

func TestCallsAndReplies(t *testing.T) {
	const execute = "\x17\x09\x00\x00\x00" + "\x00\x01\x00\x00\x00"
	c, one := loggedIn(t), packet("\x01")
	for _, step := range []struct {
		request Packet
		answer  []Packet
		want    string
	}{
		{packet("\x0e"), []Packet{ok(0, autocommit)}, "ping → done"},
		{packet("\x16SELECT ?, ?"), []Packet{packet("\x00\x09\x00\x00\x00\x01\x00\x02\x00"), column, column, eof, column, eof}, ""},
		{packet("\x18\x09\x00\x00\x00\x00\x00long"), nil, ""},
		{
			packet(execute + "\x00\x01" + "\xfe\x00\x03\x00" + "\xf9\xff\xff\xff"),
			[]Packet{one, column, eof, packet("\x00\x00\x07\x00\x00\x00"), packet("\x00\x04"), eof},
			"SELECT ?, ? with (…, -7) → 2 rows (7) (NULL)",
		},
		{NewQuery("UPDATE t SET n = 0"), []Packet{ok(0, autocommit)}, "UPDATE t SET n = 0 → 0 changed, nothing"},
		{NewQuery("DELETE FROM t RETURNING n"), []Packet{one, column, eof, packet("\x015"), eof}, "DELETE FROM t RETURNING n → 1 row (5), wrote"},
		{NewQuery("BEGIN; DELETE FROM t"), []Packet{ok(0, moreResults), ok(2, inTransaction)}, "BEGIN; DELETE FROM t → done; 2 changed, wrote"},
		{NewQuery("ROLLBACK"), []Packet{ok(0, autocommit)}, "ROLLBACK → done, wrote"},
		{NewQuery("LOAD DATA"), []Packet{packet("\xfbfile")}, "LOAD DATA"},
		{slices.Concat(NewQuery("a line of the file"), packet("")), []Packet{ok(1, autocommit)}, " → 1 changed, wrote"},
		{NewQuery("COMMIT"), []Packet{failure(1213, "40001")}, "COMMIT → ERROR 1213: no, nothing"},
		{NewQuery("DO 1"), []Packet{failure(1158, "08S01")}, "DO 1 → ERROR 1158: no, cut"},
		{packet("\x16TABLE u"), []Packet{failure(1146, "42S02")}, "TABLE u → ERROR 1146: no, wrong"},
	} {
		if got := c.exchange(step.request, step.answer...); got != step.want {
			t.Errorf("got  %s\nwant %s", got, step.want)
		}
	}
}

func TestSingleRowSaysYesOrNo(t *testing.T) {
	c, one, zero := loggedIn(t), packet("\x011"), packet("\x010")
	for want, rows := range map[callinfo.Truth][]Packet{callinfo.Yes: {one}, callinfo.No: {zero}, callinfo.Neither: {one, one}} {
		c.Sent(NewQuery("SELECT GET_LOCK('a', 0) FROM t"))
		answers := c.Answered(slices.Concat(packet("\x01"), column, eof, slices.Concat(rows...), eof))
		if got := answers[0]; got.Truth != want {
			t.Errorf("%q has the Truth %d, want %d", got.Reply, got.Truth, want)
		}
	}
}

func TestLongPackets(t *testing.T) {
	for _, length := range []int{longestFrame - 1, longestFrame, longestFrame + 1} {
		var s Stream
		var lengths []int
		for part := range slices.Chunk(slices.Concat(newPacket(0, make([]byte, length)), eof), 1<<20) {
			for _, p := range s.Add(part) {
				lengths = append(lengths, len(p.body()))
			}
		}
		if want := []int{length, len(eof.body())}; !slices.Equal(lengths, want) {
			t.Errorf("got bodies of %v bytes, want %v", lengths, want)
		}
	}
}

func TestAsCommitted(t *testing.T) {
	if got, want := AsCommitted(NewQuery(""), ok(3, inTransaction)), ok(3, autocommit); !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestLoginLosesItsAccount(t *testing.T) {
	head := le.AppendUint32(nil, protocol41|withDatabase|multiResults|connectAttrs|noEOF)
	login, err := ReadLogin(packet(string(head) + "\x00\x00\x00\x00\x21" + strings.Repeat("\x00", 23) + "me\x00\x03a\x00cshop\x00old\x00"))
	if err != nil {
		t.Fatal(err)
	}
	r := login.Packet("new").body()
	flags := r.number(4) & (multiResults | connectAttrs | noEOF)
	if got, want := fmt.Sprintf("%d %d %q", flags, r[4], r[28:]), fmt.Sprintf("%d 33 %q", multiResults, "root\x00\x00shop\x00new\x00"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The simulator takes an answer for the oldest open call, so there must never be more answers than calls.
func TestAnyPackets(t *testing.T) {
	pieces := strings.Split("\x00|\x01|\x03|\x0e|\x16|\x17|\x18|\x19|\xfb|\xfe|\xff|#|a|\x00\x00\x00\x00", "|")
	rapid.Check(t, func(rt *rapid.T) {
		c, open := loggedIn(t), 0
		for range 30 {
			p := packet(strings.Join(rapid.SliceOf(rapid.SampledFrom(pieces)).Draw(rt, "body"), ""))
			ReadGreeting(slices.Clone(p))
			ReadLogin(p)
			if rapid.Bool().Draw(rt, "sent") {
				if _, isCall := c.Sent(p); isCall {
					open++
				}
				continue
			}
			for _, a := range c.Answered(p) {
				if a.Unannounced == nil {
					open--
				}
			}
			if open < 0 {
				rt.Fatal("an answer has no call")
			}
		}
	})
}
