package server

import (
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/usercode/redis/resp"

	"pgregory.net/rapid"
)

// A doc is a command or an argument as COMMAND DOCS describes it. Commands are drawn from that, so they have every
// option that the real server has.
type doc map[string]resp.Value

func docOf(v resp.Value) doc {
	d := doc{}
	for pair := range slices.Chunk(resp.Items(v), 2) {
		d[resp.Text(pair[0])] = pair[1]
	}
	return d
}

func (d doc) text(name string) string { return resp.Text(d[name]) }
func (d doc) is(flag string) bool     { return slices.Contains(resp.Texts(d["flags"]), flag) }

// keysOf has the keys that the commands of each group mostly use.
var keysOf = map[string]string{
	"string": "s1 s2", "bitmap": "s1 s2", "hash": "h1 h2", "list": "l1 l2", "set": "e1 e2", "sorted-set": "z1 z2",
	"stream": "x1 x2", "hyperloglog": "p1 p2", "generic": anyKey,
}

const anyKey = "s1 h1 l1 e1 z1 x1 s2 h2 l2 e2 z2 none"

// A drawer draws one command.
type drawer struct {
	t     *rapid.T
	group string
	args  []string
	next  int // how often the next list repeats, if an argument has said so
}

func drawCommand(t *rapid.T, name string, d doc) []string {
	dr := drawer{t: t, group: d.text("group"), args: strings.Split(name, "|")}
	dr.arguments(d)
	return dr.args
}

func (dr *drawer) pick(words string) string {
	word := rapid.SampledFrom(strings.Fields(words)).Draw(dr.t, "word")
	return strings.Trim(word, `"`)
}

func (dr *drawer) arguments(d doc) {
	for _, argument := range resp.Items(d["arguments"]) {
		dr.argument(docOf(argument))
	}
}

func (dr *drawer) argument(d doc) {
	if d.is("optional") && rapid.Bool().Draw(dr.t, "omitted") {
		return
	}
	if token := d.text("token"); token != "" {
		dr.args = append(dr.args, token)
	}
	if d.text("name") == "streams" || isOneOf(d.text("name"), "numkeys numfields") {
		dr.next = rapid.IntRange(1, 2).Draw(dr.t, "count")
	}
	times := 1
	if d.is("multiple") {
		if times = dr.next; times == 0 {
			times = rapid.IntRange(1, 3).Draw(dr.t, "times")
		}
	}
	for range times {
		switch d.text("type") {
		case "pure-token":
		case "block":
			dr.arguments(d)
		case "oneof":
			dr.argument(docOf(rapid.SampledFrom(resp.Items(d["arguments"])).Draw(dr.t, "choice")))
		default:
			dr.args = append(dr.args, dr.pick(dr.values(d.text("type"), strings.ToLower(d.text("name")))))
		}
	}
}

// values returns what an argument may be. No time is so near that it passes during a test.
func (dr *drawer) values(kind, name string) string {
	command := dr.args[0]
	switch {
	case kind == "key" && rapid.IntRange(0, 9).Draw(dr.t, "stray") == 5:
		return anyKey
	case kind == "key":
		return keysOf[dr.group]
	case kind == "pattern":
		return `* a* ?1 [a-h]* [^s]? *2 \a`
	case isOneOf(name, "numkeys numfields"):
		return strconv.Itoa(dr.next)
	case isOneOf(name, "seconds milliseconds"):
		return "9000000 -1 0 7000000 x"
	case kind == "unix-time":
		return "4000000000 5000000000000 1 0 99999999999999"
	case name == "cursor":
		return "0 0 x"
	case name == "timeout":
		return "0 1000.5 -1 x"
	case command == "spop":
		return "99 0 -1"
	case name == "min-idle-time":
		return "0 9000000"
	case dr.group == "stream":
		return streamValues(kind, name)
	case strings.Contains(command, "lex") && isOneOf(name, "min max"):
		return "- + [a (a [b (c x"
	case dr.group == "sorted-set" && isOneOf(name, "min max start stop") && kind != "integer":
		return "0 -1 1 2 -inf +inf (-inf (+inf nan (1 (2 1.5 - + [b"
	case isOneOf(name, "increment decrement") && kind == "integer":
		return "1 -3 0 9223372036854775807 -9223372036854775808 x"
	case kind == "integer":
		return "0 1 2 -1 -2 5 -7 x"
	case kind == "double":
		return "1 2 0 1.5 -2 inf -inf 946684800000 x"
	}
	return `a b c 1 007 ""`
}

func streamValues(kind, name string) string {
	switch {
	case kind == "integer", name == "threshold":
		return "1 2 5 0"
	case isOneOf(name, "group groupname consumer consumername field value"):
		return "a b"
	case name == "start":
		return "- 0 2-1 (1-1"
	case name == "end":
		return "+ 2 (3-1"
	}
	return "> 1-1 0 2-1 3-1 4-1 5-* 6"
}
