package advise

import (
	"context"
	"strings"
	"time"

	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A phase is a part of a diagnosis that takes many runs.
type phase uint8

const (
	shrinking phase = iota
	rulingOut
	preventing
	phaseCount
)

var phasePhrases = [phaseCount]string{"to finish shrinking", "to rule out causes", "to look for a setting that prevents it"}

// A budget is the time that the phases of one failure share.
type budget struct {
	context.Context
	timedOut [phaseCount]bool
}

// shareOfShrinking keeps a third of the time that ctx has for the causes.
func shareOfShrinking(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(end)*2/3)
	}
	return context.WithCancel(ctx)
}

// budgetAfter returns what is left of ctx when shrinking has used its share.
func budgetAfter(ctx, share context.Context) *budget {
	return &budget{ctx, [phaseCount]bool{shrinking: share.Err() != nil}}
}

// allows reports whether there is time for another run, and notes if not.
func (b *budget) allows(part phase) bool {
	b.timedOut[part] = b.timedOut[part] || b.Err() != nil
	return !b.timedOut[part]
}

// isSmall reports whether a failing run has only what its failure needs: it was shrunk to the end, or has one aimed
// fault and no other. Only then may advice blame something just because the run has it. Otherwise a takeover of the
// lock at 3m22s could be blamed for a batch that was written twice at 41s.
func (b *budget) isSmall(o *outcome.Outcome) bool {
	return !b.timedOut[shrinking] || o.HasOnlyAimedFaults() && !o.DisturbsMessages() && len(o.Scenario.Aimed) == 1
}

// limit returns a Try that gives nil once there is no time for another run.
func (b *budget) limit(part phase, try outcome.Try) outcome.Try {
	return func(sc scenario.Scenario) *outcome.Outcome {
		if !b.allows(part) {
			return nil
		}
		return try(sc)
	}
}

// noteTimeouts adds to an explanation what there was no time for.
func (b *budget) noteTimeouts(why *findcause.Explanation) {
	var phrases []string
	for part, timedOut := range b.timedOut {
		if timedOut {
			phrases = append(phrases, phasePhrases[part])
		}
	}
	if last := len(why.Causes) - 1; b.timedOut[rulingOut] && last >= 0 {
		why.Causes[last] += " (time ran out, so the failure may not need all of this)"
	}
	if len(phrases) > 0 {
		why.Unfinished = true
		why.Advice = append(why.Advice, "raise -rapid.shrinktime or -timeout: there was no time "+strings.Join(phrases, ", or "))
	}
}
