package network

import (
	"cmp"
	"driftlock/clock"
	"driftlock/sim/internal/base/spell"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// MaxSpan is the longest duration in a scenario.
const MaxSpan = 30 * 24 * clock.Duration(time.Hour)

// Check returns an error if c can't be the network between these machines. The error begins with
// the path of the invalid field in the scenario, such as "network.cuts[0].from".
func (c Config) Check(clients, nodes []string) error {
	m := machines{clients, nodes, slices.Concat(clients, nodes)}
	err := cmp.Or(c.Request.check("network.request"), c.Reply.check("network.reply"), duration("network", "quiet_from", c.QuietFrom))
	for _, name := range slices.Sorted(maps.Keys(c.Paths)) {
		field := fmt.Sprintf("network.paths[%.64q]", name)
		err = cmp.Or(err, m.checkPath(field, name), c.Paths[name].check(field))
	}
	for i, cut := range c.Cuts {
		err = cmp.Or(err, cut.check(fmt.Sprintf("network.cuts[%d]", i), m))
	}
	for i, rule := range c.Rules {
		err = cmp.Or(err, rule.check(fmt.Sprintf("network.rules[%d]", i), m))
	}
	return err
}

func (p Path) check(field string) error {
	err := cmp.Or(p.Delay.check(field+".delay"), perMillion(field, "loss_ppm", p.LossPPM), perMillion(field, "slow_ppm", p.SlowPPM),
		duration(field, "loss_for", p.LossFor), duration(field, "slow_by", p.SlowBy), duration(field, "slow_for", p.SlowFor))
	switch {
	case err != nil:
		return err
	case p.SlowPPM > 0 && p.SlowBy == 0:
		return fmt.Errorf("%s.slow_by: missing: say how late the slow messages are", field)
	case p.SlowPPM == 0 && p.SlowBy > 0:
		return fmt.Errorf("%s.slow_ppm: missing: say how many of a million messages are late by slow_by", field)
	}
	return nil
}

func (d Delay) check(field string) error {
	err := cmp.Or(duration(field, "min", d.Min), duration(field, "mean", d.Mean), duration(field, "max", d.Max))
	constant := d.Law == "" || d.Law == Constant
	switch {
	case err != nil:
		return err
	case !constant && !slices.Contains(laws, string(d.Law)):
		return fmt.Errorf("%s.law: no law %.64q%s; there are constant, uniform, exponential and pareto", field, d.Law, spell.Hint(string(d.Law), laws))
	case constant && d.Max != 0:
		return fmt.Errorf("%s.max: a constant delay is min; the laws uniform, exponential and pareto have a max", field)
	case d.Law == Pareto && d.Min == 0:
		return fmt.Errorf("%s.min: 0: a pareto delay is a multiple of min, which must be above 0", field)
	case d.Law != Exponential && d.Mean != 0:
		return fmt.Errorf("%s.mean: only the law exponential has one", field)
	case d.Max < d.Min && (d.Max != 0 || d.Law == Uniform):
		return fmt.Errorf("%s.max: %v is less than min, which is %v", field, d.Max, d.Min)
	}
	return nil
}

func (c Cut) check(field string, m machines) error {
	err := cmp.Or(m.checkSide(field+".from", c.From), m.checkSide(field+".to", c.To), duration(field, "at", c.At), duration(field, "for", c.For))
	both := slices.Concat(c.From, c.To)
	switch {
	case err != nil:
		return err
	case !slices.ContainsFunc(both, m.isClient):
		return fmt.Errorf("%s: must have a client on one side, because servers send each other nothing", field)
	}
	for i, name := range c.To {
		if slices.Contains(c.From, name) {
			return fmt.Errorf("%s.to[%d]: %s is on both sides", field, i, name)
		}
	}
	return nil
}

func (r Rule) check(field string, m machines) error {
	switch {
	case r.From != "" && !slices.Contains(m.all, r.From):
		return unknown(field+".from", "machine", r.From, m.all)
	case r.To != "" && !slices.Contains(m.all, r.To):
		return unknown(field+".to", "machine", r.To, m.all)
	case r.From != "" && r.From == r.To, m.isNode(r.From) && m.isNode(r.To):
		return fmt.Errorf("%s: from %s to %s nothing is sent: messages go between a client and another machine",
			field, r.From, r.To)
	case r.Nth < 0:
		return fmt.Errorf("%s.nth: %d: messages are counted from 1; 0 is every one", field, r.Nth)
	case !r.Drop && !r.Twice && r.Late == 0:
		return fmt.Errorf("%s: does nothing: say late, drop or twice", field)
	}
	return duration(field, "late", r.Late)
}

// machines are the names of the machines of a scenario.
type machines struct{ clients, nodes, all []string }

func (m machines) isClient(name string) bool { return slices.Contains(m.clients, name) }
func (m machines) isNode(name string) bool   { return slices.Contains(m.nodes, name) }

// checkPath checks a key of Config.Paths.
func (m machines) checkPath(field, key string) error {
	from, to, ok := strings.Cut(key, ">")
	switch {
	case !ok:
		return fmt.Errorf(`%s: a path is written "client>server" or "server>client"`, field)
	case !slices.Contains(m.all, from):
		return unknown(field, "machine", from, m.all)
	case m.isClient(from) && (from == to || !slices.Contains(m.all, to)):
		return unknown(field, "server", to, m.nodes)
	case m.isNode(from) && !m.isClient(to):
		return unknown(field, "client", to, m.clients)
	}
	return nil
}

// maxSide is as many names as a scenario can have: 64 each of clients, servers and resources.
const maxSide = 192

// checkSide checks the machines on one side of a cut.
func (m machines) checkSide(field string, names []string) error {
	if len(names) == 0 {
		return fmt.Errorf("%s: no machine; have %s", field, strings.Join(m.all, ", "))
	}
	if len(names) > maxSide {
		return fmt.Errorf("%s: %d names: the limit is %d, so name each machine once", field, len(names), maxSide)
	}
	for i, name := range names {
		if !slices.Contains(m.all, name) {
			return unknown(fmt.Sprintf("%s[%d]", field, i), "machine", name, m.all)
		}
	}
	return nil
}

func unknown(field, kind, name string, known []string) error {
	return fmt.Errorf("%s: no %s %.64q%s; have %s", field, kind, name, spell.Hint(name, known), strings.Join(known, ", "))
}

func duration(parent, field string, d clock.Duration) error {
	if d < 0 || d > MaxSpan {
		return fmt.Errorf("%s.%s: %v: must be from 0s to %v", parent, field, d, MaxSpan)
	}
	return nil
}

func perMillion(parent, field string, n int) error {
	if n < 0 || n > million {
		return fmt.Errorf("%s.%s: %d of a million messages: 0 to 1000000 are allowed", parent, field, n)
	}
	return nil
}
