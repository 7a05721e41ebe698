package wire

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/usercode/sql/sqltext"

	"pgregory.net/rapid"
)

var ready = New(Ready, "I")

// loggedIn returns a conversation after a handshake in which the client has asked for TLS first.
func loggedIn(t *testing.T) *Conversation {
	c := NewConversation(sqltext.NewReader(sqltext.PostgreSQL, nil))
	for _, packet := range [][]byte{{0, 0, 0, 8, 4, 0xd2, 0x16, 0x2f}, Settings{"user": "u"}.Packet()} {
		if _, isCall := c.Sent(packet); isCall {
			t.Fatal("the handshake is a call")
		}
	}
	c.Answered(ready)
	return c
}

// exchange returns the call of a write and its answers, which arrive byte by byte.
func (c *Conversation) exchange(request []Message, answer ...Message) string {
	call, _ := c.Sent(slices.Concat(request...))
	text := fmt.Sprintf("%s|%s|%s", call.Name, call.Key, call.Text)
	for _, b := range slices.Concat(append(answer, ready)...) {
		for _, a := range c.Answered([]byte{b}) {
			if a.Unannounced != nil {
				text += a.Unannounced.Text
			}
			text += fmt.Sprintf(" → %s [%d]", a.Reply, a.Result)
		}
	}
	return text
}

func TestCallsAndReplies(t *testing.T) {
	const (
		int4   = "\x00\x00\x00\x17"
		column = "\x00\x01n\x00" + "\x00\x00\x00\x00\x00\x00" + int4 + "\x00\x04\xff\xff\xff\xff\x00\x00"
		binary = "\x00\x01\x00\x01"
		seven  = "\x00\x01\x00\x00\x00\x04\x00\x00\x00\x07"
	)
	c, sync := loggedIn(t), New(Sync, "")
	failure := func(code string) Message { return New(Error, "SERROR\x00C"+code+"\x00Mno\x00\x00") }
	for _, step := range []struct {
		request, answer []Message
		want            string
	}{
		{[]Message{NewQuery("-- ping")}, []Message{New(EmptyQuery, "")}, fmt.Sprintf("PING||ping → done [%d]", history.Succeeded)},
		{
			[]Message{New(Parse, "s\x00select n\n from t /* c */ where id = $1\x00\x00\x00"), New(Describe, "Ss\x00"), sync},
			[]Message{New(ParameterTypes, "\x00\x01"+int4), New(ColumnTypes, column)}, "||",
		},
		{
			[]Message{New(Bind, "\x00s\x00"+binary+seven+binary), New(Execute, "\x00\x00\x00\x00\x00"), sync},
			[]Message{New(Row, seven), New(Complete, "SELECT 1\x00")},
			fmt.Sprintf("SELECT|select n from t where id = ?|select n from t where id = $1 with (7) → 1 row (7) [%d]", history.Succeeded),
		},
		{
			[]Message{NewQuery("UPDATE t2 SET s = '--x' WHERE n = 12;")}, []Message{New(Complete, "UPDATE 0\x00")},
			fmt.Sprintf("UPDATE|UPDATE t2 SET s = ? WHERE n = ?|UPDATE t2 SET s = '--x' WHERE n = 12 → UPDATE 0 [%d]", history.Nothing),
		},
		{
			[]Message{NewQuery("COMMIT")}, []Message{failure("40001")},
			fmt.Sprintf("COMMIT|COMMIT|COMMIT → ERROR 40001: no [%d]", history.Nothing),
		},
		{
			[]Message{New(Parse, "\x00TABLE u\x00\x00\x00"), sync}, []Message{failure("42P01")},
			fmt.Sprintf("||TABLE u → ERROR 42P01: no [%d]", history.Errored),
		},
		{
			[]Message{New(Parse, "a\x00TABLE a\x00\x00\x00"), New(Parse, "b\x00TABLE b\x00\x00\x00"), New(Parse, "c\x00TABLE c\x00\x00\x00"), sync},
			[]Message{New(Parsed, ""), failure("25P02")}, fmt.Sprintf("||TABLE b → ERROR 25P02: no [%d]", history.Postponed),
		},
	} {
		if got := c.exchange(step.request, step.answer...); got != step.want {
			t.Errorf("got  %s\nwant %s", got, step.want)
		}
	}
}

// The simulator takes an answer for the oldest open call, so there must never be more answers than calls.
func TestAnyMessages(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		c, open := loggedIn(t), 0
		for range 30 {
			kind := rapid.SampledFrom([]byte("QPBDESZCTtnsI")).Draw(rt, "kind")
			body := strings.Join(rapid.SliceOf(rapid.SampledFrom([]string{"\x00", "a", "SFATAL\x00", "\x01"})).Draw(rt, "body"), "")
			if rapid.Bool().Draw(rt, "sent") {
				if _, isCall := c.Sent(New(kind, body)); isCall {
					open++
				}
				continue
			}
			for _, a := range c.Answered(New(kind, body)) {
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

func TestAnswersSayWhatHasWritten(t *testing.T) {
	c := loggedIn(t)
	for i, step := range []struct {
		tag, status string
		wrote       bool
	}{
		{"SELECT 1", "I", false}, {"UPDATE 0", "I", false}, {"INSERT 0 1", "I", true},
		{"BEGIN", "T", false}, {"ROLLBACK", "I", false},
		{"BEGIN", "T", false}, {"DELETE 10", "T", true}, {"ROLLBACK", "I", true},
	} {
		c.Sent(NewQuery(step.tag))
		answers := c.Answered(slices.Concat(New(Complete, step.tag+"\x00"), New(Ready, step.status)))
		if len(answers) != 1 || answers[0].Wrote != step.wrote {
			t.Errorf("%d, %s: %+v", i, step.tag, answers)
		}
	}
}

func TestCommitWritesTheTablesOfItsTransaction(t *testing.T) {
	c := loggedIn(t)
	for _, step := range []struct{ sql, status, want string }{
		{"DELETE FROM a", "I", "a true"},
		{"BEGIN", "T", " true"}, {"UPDATE b SET n = 1", "T", "b true"}, {"TABLE c", "T", " true"}, {"COMMIT", "I", "b true"},
		{"BEGIN", "T", " true"}, {"CALL p()", "T", " false"}, {"COMMIT", "I", " false"},
		{"BEGIN", "T", " true"}, {"COMMIT", "I", " true"},
	} {
		call, _ := c.Sent(NewQuery(step.sql))
		c.Answered(slices.Concat(New(Complete, "\x00"), New(Ready, step.status)))
		if got := fmt.Sprint(call.Access.Writes, call.Access.IsKnown); got != step.want {
			t.Errorf("%s: got %q, want %q", step.sql, got, step.want)
		}
	}
}
