package callinfo

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// An Effect is what a Redis command has done to keys. Only the runs that are reported have it.
type Effect struct {
	RanScript bool
	Keys      []KeyChange
}

// A KeyChange is the difference between a key before a command and after it.
type KeyChange struct {
	Key   string
	Verb  Verb
	SetBy string        // the client that had set the key before; "": none, or not known
	TTL   time.Duration // afterwards; 0: none
}

// A Verb is a kind of KeyChange.
type Verb string

const (
	Set       Verb = "set"       // there was no such key
	Overwrote Verb = "overwrote" // a string has another value
	Deleted   Verb = "deleted"
	Edited    Verb = "changed" // a command has written to a hash, a list or the like
	Extended  Verb = "extended"
	Shortened Verb = "shortened"
)

// ChangesOwner reports whether the key, if it is a lock, now has another owner or none.
func (c KeyChange) ChangesOwner() bool {
	return c.Verb == Set || c.Verb == Overwrote || c.Verb == Deleted
}

func (c KeyChange) String() string {
	text := string(c.Verb) + " "
	if c.SetBy != "" {
		text += c.SetBy + "'s "
	}
	text += fmt.Sprintf("%.60q", c.Key)
	switch {
	case c.Verb == Deleted:
		return text
	case c.TTL == 0:
		return text + ", no TTL"
	}
	return fmt.Sprint(text, ", TTL ", c.TTL)
}

// ChangesOwner reports whether any key has changed its owner. The effect may be nil.
func (e *Effect) ChangesOwner() bool {
	return e != nil && slices.ContainsFunc(e.Keys, KeyChange.ChangesOwner)
}

// OfScript returns what follows the reply of a script in a trace, such as ` [deleted c2's "job"]`. It returns "" for a
// nil effect, and for other commands, whose text says what they do.
func (e *Effect) OfScript() string {
	const shown = 4
	if e == nil || !e.RanScript {
		return ""
	}
	if len(e.Keys) == 0 {
		return " [changed nothing]"
	}
	var texts []string
	for _, c := range e.Keys[:min(len(e.Keys), shown)] {
		texts = append(texts, c.String())
	}
	if len(e.Keys) > shown {
		texts = append(texts, fmt.Sprintf("and %d more", len(e.Keys)-shown))
	}
	return " [" + strings.Join(texts, "; ") + "]"
}
