package serving

import "driftlock/sim/internal/history/callinfo"

// WantsEffects implements endpoint.Inspected.
func (c *Peer) WantsEffects() bool { return c.machine.w.Rules().IsInspected() }

// HadEffect implements endpoint.Inspected. It adds who had set each key.
func (c *Peer) HadEffect(effect callinfo.Effect) {
	m := c.machine
	if m.lastSetter == nil {
		m.lastSetter = map[string]string{}
	}
	for i := range effect.Keys {
		change := &effect.Keys[i]
		if change.Verb != callinfo.Set {
			change.SetBy = m.lastSetter[change.Key]
		}
		switch change.Verb {
		case callinfo.Set, callinfo.Overwrote:
			m.lastSetter[change.Key] = c.p.Client()
		case callinfo.Deleted:
			delete(m.lastSetter, change.Key)
		}
	}
	if len(c.unanswered) > 0 && c.unanswered[0] >= 0 {
		m.w.History.Calls[c.unanswered[0]].Trip.Effect = &effect
	}
}
