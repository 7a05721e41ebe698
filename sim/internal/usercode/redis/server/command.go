package server

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

// A handler executes a command. Args begins with its name, in lower case, and fits its syntax.
type handler func(s *session, args []string) resp.Value

// A command is a row of the table, ready for use.
type command struct {
	words    []string // of the syntax, without "..."
	variadic bool     // more arguments may follow
	repeats  bool     // they are like the last word
	keyType  keyspace.Type
	traits   trait
	do       handler
}

type trait uint

const (
	reads           trait = 1 << iota // it reads keys and changes none
	writes                            // it may change keys
	counts                            // it has changed nothing unless its reply is above 0
	groupsOnly                        // it changes only consumer groups, which WATCH ignores
	intoFirst                         // it only reads the keys after the first
	takesSets                         // its keys may be sets instead of sorted sets
	random                            // it picks at random
	prepares                          // it only prepares the connection
	notInScripts                      // scripts may not call it
	neverQueued                       // it is executed at once after MULTI
	whileSubscribed                   // a subscriber may send it in RESP2
)

func (c *command) is(t trait) bool { return c.traits&t != 0 }

var commands = map[string]*command{}

// lowerNames has the name of each command under the two usual spellings, in lower and in upper case.
var lowerNames = map[string]string{}

// lowerName is strings.ToLower, without an allocation for the name of a command.
func lowerName(name string) string {
	if lower, isKnown := lowerNames[name]; isKnown {
		return lower
	}
	return strings.ToLower(name)
}

// A row defines a command. Its syntax has a word for each argument that is required. "word..." may be repeated, and
// "..." stands for options. These words have a meaning:
//
//	key      a key, of the type of its group
//	dest     a key that the command overwrites; it then only reads the others
//	numkeys  how many keys follow
//	int      an integer
//	float    a number
type row struct {
	syntax string
	traits trait
	do     handler
}

// define adds a group of commands. Each file does so for its own.
func define(keyType keyspace.Type, rows []row) {
	for _, r := range rows {
		required, variadic := strings.CutSuffix(r.syntax, "...")
		words := strings.Fields(required)
		commands[words[0]] = &command{
			words: words, variadic: variadic, repeats: variadic && !strings.HasSuffix(required, " "),
			keyType: keyType, traits: r.traits, do: r.do,
		}
		lowerNames[words[0]] = words[0]
		lowerNames[strings.ToUpper(words[0])] = words[0]
	}
}

// word returns what the syntax calls an argument.
func (c *command) word(i int) string {
	if i >= len(c.words) && !c.repeats {
		return ""
	}
	return c.words[min(i, len(c.words)-1)]
}

// firstKey returns the first key among the arguments of a command, which may be nil or malformed, or "".
func (c *command) firstKey(args []string) string {
	for i := 1; c != nil && i < len(args); i++ {
		switch word := c.word(i); {
		case word == "key", word == "dest":
			return args[i]
		case word == "numkeys" && i+1 < len(args) && integer(args[i]) > 0:
			return args[i+1]
		}
	}
	return ""
}

// lookUp returns a command and puts its name in lower case, or returns the error that refuses it.
func (s *session) lookUp(args []string) (*command, resp.Error) {
	name := lowerName(args[0])
	c := commands[name]
	switch {
	case c == nil && lacksCommand(strings.ToUpper(name)):
		return nil, s.unsimulated(strings.ToUpper(name))
	case c == nil:
		return nil, errUnknown(args)
	case len(args) == 2 && c.word(1) == "subcommand" && strings.EqualFold(args[1], "help"):
		return nil, s.unsimulated("HELP")
	case len(args) < len(c.words), len(args) > len(c.words) && !c.variadic:
		return nil, errArity(name)
	}
	args[0] = name
	return c, ""
}

// checkNumbers refuses the numbers that Redis refuses. miniredis accepts some of them, such as "007" and "nan".
func (c *command) checkNumbers(args []string) resp.Value {
	for i, word := range c.words {
		switch {
		case (word == "int" || word == "numkeys") && !isInteger(args[i]):
			return errInteger
		case word == "float" && !isFloat(args[i]):
			return errFloat
		}
	}
	return nil
}

func isInteger(text string) bool { return strconv.FormatInt(integer(text), 10) == text }

// integer returns the value of a text for which isInteger holds.
func integer(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func isFloat(text string) bool {
	f, err := strconv.ParseFloat(text, 64)
	return err == nil && !math.IsNaN(f) && !strings.Contains(text, "_")
}

// float returns the value of a text for which isFloat holds.
func float(text string) float64 {
	f, _ := strconv.ParseFloat(text, 64)
	return f
}

// indexOf returns where a word is among the arguments, in any case, or -1.
func indexOf(args []string, word string) int {
	return slices.IndexFunc(args, func(a string) bool { return strings.EqualFold(a, word) })
}

func has(args []string, word string) bool { return indexOf(args, word) >= 0 }

// options has the values of each option, by its name in lower case.
type options map[string][]string

// A grammar says how many values each option takes.
type grammar map[string]int

// parse reads options until an argument is none, or lacks its values. It returns the arguments from there on.
func (g grammar) parse(args []string) (o options, rest []string) {
	o = options{}
	for len(args) > 0 {
		name := strings.ToLower(args[0])
		n, known := g[name]
		if !known || n >= len(args) {
			break
		}
		o[name] = append(o[name], args[1:1+n]...)
		args = args[1+n:]
	}
	return o, args
}

func (o options) has(name string) bool {
	_, ok := o[name]
	return ok
}

// count returns how many of these options are given.
func (o options) count(names ...string) (n int) {
	for _, name := range names {
		if o.has(name) {
			n++
		}
	}
	return n
}

// value returns the last value of an option, or otherwise if it has none.
func (o options) value(name, otherwise string) string {
	if values := o[name]; len(values) > 0 {
		return values[len(values)-1]
	}
	return otherwise
}

const (
	errInteger   resp.Error = "ERR value is not an integer or out of range"
	errFloat     resp.Error = "ERR value is not a valid float"
	errPositive  resp.Error = "ERR value is out of range, must be positive"
	errOverflow  resp.Error = "ERR increment or decrement would overflow"
	errSyntax    resp.Error = "ERR syntax error"
	errNoKey     resp.Error = "ERR no such key"
	errWrongType resp.Error = "WRONGTYPE Operation against a key holding the wrong kind of value"
)

func errArity(name string) resp.Error {
	return resp.Errorf("wrong number of arguments for '%s' command", name)
}

func errUnknown(args []string) resp.Error {
	rest := ""
	for _, a := range args[1:] {
		if len(rest) < 128 {
			rest += fmt.Sprintf("'%.*s' ", 128-len(rest), a)
		}
	}
	return resp.Errorf("unknown command '%.128s', with args beginning with: %s", args[0], rest)
}
