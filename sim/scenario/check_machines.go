package scenario

import (
	"maps"
	"slices"
	"strings"
)

// nameRunes has everything that may be in the name of a machine.
const nameRunes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

// machines checks the clients, the nodes and the resources.
func (c *checker) machines() {
	for i := range c.Clients {
		cl := &c.Clients[i]
		c.place, c.i = "clients[%d].", i
		c.name(i)
		c.clock(cl.Clock)
		c.word("lives", string(cl.ProgramClock))
		within(c, "start", cl.Start, 0, c.Until)
		if cl.Store != "" && (!cl.Host || len(cl.Store) > maxName) {
			c.problem("store", "%.40q: only a host has one, with a name of at most %d bytes", cl.Store, maxName)
		}
		if cl.User && (!cl.Host || cl.Store != "") {
			c.problem("user", `only a host without a store can be one: set "host" too`)
		}
		if cl.Host && len(cl.Steps) > 0 {
			c.problem("steps", "a host has none: the test gives it a program")
		}
		within(c, "repeat", cl.Repeat, 0, maxRepeat)
		within(c, "steps", len(cl.Steps), 0, maxList)
		acquired := map[string]bool{} // the keys of the steps so far
		for j := range cl.Steps[:min(len(cl.Steps), maxList)] {
			c.place, c.j = "clients[%d].steps[%d].", j
			c.step(&cl.Steps[j], acquired)
		}
	}
	for i := range c.Nodes {
		n := &c.Nodes[i]
		c.place, c.i = "nodes[%d].", i
		c.name(len(c.Clients) + i)
		c.clock(n.Clock)
		c.word("expiry", string(n.Expiry))
		c.word("persistence", string(n.Persistence))
		c.word("quarantine_on", n.QuarantineOn)
		within(c, "quarantine", n.Quarantine, 0, MaxSpan)
		if n.Alias != "" && (*n != Node{Name: n.Name, Alias: n.Alias} || !slices.ContainsFunc(c.Nodes, func(of Node) bool { return of.Name == n.Alias && of.Alias == "" })) {
			c.problem("alias", "%.40q: an alias has the name of another server, its own, and nothing else", n.Alias)
		}
	}
	for i := range c.Resources {
		c.place, c.i = "resources[%d].", i
		c.name(len(c.Clients) + len(c.Nodes) + i)
	}
}

// name checks a name by its index in names.
func (c *checker) name(i int) {
	switch name := c.names[i]; {
	case name == "" || len(name) > maxName || strings.ContainsFunc(name, func(r rune) bool { return !strings.ContainsRune(nameRunes, r) }):
		c.problem("name", "%.40q: must have 1 to %d letters, digits, '-', '_' and '.'", name, maxName)
	case slices.Index(c.names, name) < i:
		c.problem("name", "%q is the name of another machine already", name)
	}
}

func (c *checker) clock(k Clock) {
	c.rate("clock.rate", k.Rate)
	within(c, "clock.offset", k.Offset, -maxOffset, maxOffset)
}

// stepFields has the kinds of steps with their fields: those that each must have, and after a
// slash those that it may have.
var stepFields = map[string]string{
	"acquire": "key / ttl",
	"hold":    "key / for percent",
	"watch":   "key / for ttl",
	"extend":  "key / ttl",
	"release": "key",
	"write":   "key to",
	"sleep":   "for",
	"delete":  "key",
	"tick":    "key every for / plain",
	"exit":    "",
}

// A setField is the name of a field, and whether it is set.
type setField struct {
	name string
	set  bool
}

// fields checks that something of a kind has the fields that it must have, and no others than
// it may have.
func (c *checker) fields(kind, fields string, all ...setField) {
	must, _, _ := strings.Cut(fields, "/")
	for _, f := range all {
		if f.set && !strings.Contains(fields, f.name) {
			c.problem(f.name, "not allowed for %s", kind)
		} else if !f.set && strings.Contains(must, f.name) {
			c.problem(f.name, "missing for %s", kind)
		}
	}
}

// step checks a step that comes after others.
func (c *checker) step(s *Step, acquired map[string]bool) {
	fields, ok := stepFields[s.Do]
	if !ok {
		c.oneOf("do", s.Do, slices.Sorted(maps.Keys(stepFields)))
		return
	}
	c.fields(s.Do, fields, setField{"key", s.Key != ""}, setField{"to", s.To != ""}, setField{"for", s.For != 0},
		setField{"percent", s.Percent != 0}, setField{"ttl", s.TTL != 0}, setField{"every", s.Every != 0}, setField{"plain", s.Plain})
	within(c, "for", s.For, 0, MaxSpan)
	within(c, "percent", s.Percent, 0, 100)
	within(c, "key", len(s.Key), 0, maxKey)
	if s.TTL != 0 {
		c.ttl("ttl", s.TTL)
	}
	switch s.Do {
	case "acquire":
		acquired[s.Key] = true
		return
	case "sleep", "delete", "exit":
		return
	case "tick":
		within(c, "every", s.Every, 1e8, day)
		return
	case "write":
		c.oneOf("to", s.To, c.names[len(c.Clients)+len(c.Nodes):])
	case "hold":
		if (s.For == 0) == (s.Percent == 0) {
			c.problem("for", "a hold takes either for or percent")
		}
	}
	if !acquired[s.Key] {
		c.problem("key", "no step before this one acquires %.40q; keys must match byte for byte", s.Key)
	}
}
