package judge

import (
	"context"
	"strings"

	"driftlock/sim/explain"
)

// A chore is a part of a diagnosis that takes many runs.
type chore uint8

const (
	shrinking chore = iota
	rulingOut
	preventing
	choreCount
)

var chorePhrases = [choreCount]string{"to finish shrinking", "to rule out causes", "to look for a setting that prevents it"}

// A patience is the time that the chores of one failure share.
type patience struct {
	context.Context
	lacked [choreCount]bool
}

// allows reports whether there is time for another run, and notes if not.
func (p *patience) allows(c chore) bool {
	p.lacked[c] = p.lacked[c] || p.Err() != nil
	return !p.lacked[c]
}

// confess adds to an explanation what there was no time for.
func (p *patience) confess(why *explain.Explanation) {
	var phrases []string
	for c, lacked := range p.lacked {
		if lacked {
			phrases = append(phrases, chorePhrases[c])
		}
	}
	if last := len(why.Causes) - 1; p.lacked[rulingOut] && last >= 0 {
		why.Causes[last] += " (time ran out, so the failure may not need all of this)"
	}
	if len(phrases) > 0 {
		why.Advice = append(why.Advice, "raise -rapid.shrinktime or -timeout: there was no time "+strings.Join(phrases, ", or "))
	}
}
