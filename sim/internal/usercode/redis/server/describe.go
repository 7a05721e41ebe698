package server

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/resp"
	"driftlock/sim/internal/usercode/redis/script"
)

// describe returns a command as the trace shows it: short, and without passwords.
func describe(args []string) string { return describeUpTo(args, longestInEvent, true) }

// longestInEvent is how many bytes of an argument an event has. A call has up to endpoint.LongestValue.
const longestInEvent = 40

func describeUpTo(args []string, longest int, mayHaveScript bool) string {
	const usualLength = 256
	shown, text := publicArgs(args), make([]byte, 0, usualLength)
	for i, a := range args[:shown] {
		if i > 0 {
			text = append(text, ' ')
		}
		text = appendArg(text, a, longest, mayHaveScript && i > 0)
	}
	if shown < len(args) {
		text = append(text, " <redacted>"...)
	}
	return string(text)
}

func appendArg(text []byte, a string, longest int, mayBeScript bool) []byte {
	longestBinary := longest * 3 / 5 // a binary byte may take four columns
	switch {
	case isPrintableASCII(a):
	case mayBeScript && strings.Contains(a, "\n") && utf8.ValidString(a):
		return append(text, "<script>"...)
	case !utf8.ValidString(a), strings.ContainsFunc(a, unicode.IsControl):
		return append(text, endpoint.Quote(a, longestBinary)...)
	}
	if len(a) <= longest {
		return append(text, a...)
	}
	text = append(text, strings.ToValidUTF8(a[:longest], "?")...)
	return append(text, "…"...)
}

func isPrintableASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// call returns a command, which may be nil or malformed, as data.
func (c *command) call(args []string) history.Call {
	call := history.Call{Name: strings.ToUpper(args[0]), Key: c.firstKey(args)}
	shown := slices.Clone(args)
	switch {
	case c == nil || len(args) < 2:
	case c.word(1) == "hash":
		call.Script = strings.ToLower(args[1])
	case c.word(1) == "script":
		call.Script = script.Hash(args[1])
	}
	shown[0] = call.Name
	if call.Script != "" {
		shown[1] = fmt.Sprintf("<script %.8s>", call.Script)
	}
	call.Text = cmp.Or(describe(shown), `""`)
	mayBeCut := func(a string) bool { return len(a) > longestInEvent || !isPrintableASCII(a) }
	if slices.ContainsFunc(shown, mayBeCut) {
		call.Trip.Brief = call.Text
		call.Text = describeUpTo(shown, endpoint.LongestValue, call.Name == "SCRIPT" || call.Name == "FUNCTION")
	}
	return call
}

// resultOf returns the kind of a reply, and a short text for the trace.
func resultOf(reply resp.Value) (history.Result, string) {
	switch v := reply.(type) {
	case resp.Null, resp.NullArray:
		return history.Nothing, "nil"
	case resp.Error:
		if v == errNoCluster {
			v += topology.Hint
		}
		return history.Errored, string(v)
	case resp.Int:
		if v == 0 {
			return history.Nothing, "0"
		}
		return history.Succeeded, strconv.FormatInt(int64(v), 10)
	case resp.Bool:
		return resultOf(resp.Flag(bool(v)))
	case resp.Status:
		return history.Succeeded, string(v)
	case resp.Bulk:
		return history.Succeeded, endpoint.Quote(string(v), endpoint.LongestValue)
	case resp.Double:
		return history.Succeeded, string(v)
	case resp.Array:
		return resultOfList(v)
	case resp.Set:
		return resultOfList(v)
	case resp.Map:
		return resultOfList(v)
	case resp.Pairs:
		return resultOfList(v)
	case resp.PairedMap:
		return resultOfList(v)
	}
	return history.Succeeded, "done"
}

func resultOfList(list []resp.Value) (history.Result, string) {
	const shown = 4
	if len(list) == 0 {
		return history.Nothing, "[]"
	}
	var texts []string
	for _, v := range list[:min(len(list), shown)] {
		_, text := resultOf(v)
		texts = append(texts, text)
	}
	if len(list) > shown {
		texts = append(texts, "…")
	}
	return history.Succeeded, "[" + strings.Join(texts, " ") + "]"
}

// publicArgs returns how many arguments come before the first that may be a password, even in a malformed command.
func publicArgs(args []string) int {
	n := len(args)
	switch strings.ToLower(args[0]) {
	case "auth":
		n = 1
	case "hello", "acl", "sentinel":
		n = 2
	case "config":
		n = 3
	case "migrate":
		n = 6
		isAuth := func(a string) bool { return strings.HasPrefix(strings.ToLower(a), "auth") }
		if i := slices.IndexFunc(args, isAuth); i >= 0 {
			n = i + 1
		}
	}
	return min(n, len(args))
}

// summarize returns the text of a message that has several commands or replies.
func summarize(texts []string) string {
	const shown = 8
	if len(texts) > shown {
		texts = append(texts[:shown], "…")
	}
	return strings.Join(texts, "; ")
}
