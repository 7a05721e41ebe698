package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"driftlock/internal/model/rules"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
	"driftlock/sim/verdict"
)

// dropAccepted takes the failures out of a run that the test has accepted, and notes which those were.
func (j *Judge) dropAccepted(o *Outcome) {
	for o.Failure == Violated || o.Failure == Fatal {
		n := j.acceptedAs(o)
		if n < 0 {
			return
		}
		o.accepted = append(o.accepted, n)
		if v := o.Violation; v != nil {
			o.Blamed.Violations = slices.DeleteFunc(slices.Clone(o.Blamed.Violations), func(other verdict.Violation) bool {
				return other.Invariant == v.Invariant && other.Key == v.Key
			})
		}
		if o.Failure, o.Violation, o.Panic = None, nil, nil; !o.Blamed.OK() {
			o.Failure, o.Violation = Violated, new(o.Blamed.Worst())
		}
	}
}

// acceptedAs returns the number of the first known failure that a run's is, or -1. The experiments for a cause accept no
// failure by its cause.
func (j *Judge) acceptedAs(o *Outcome) int {
	cause := sync.OnceValue(func() string {
		sp := cmp.Or(j.space, new(space.Space))
		return j.causes(o, *sp).Cause()
	})
	return slices.IndexFunc(j.rules.Accepted, func(known rules.Accepted) bool {
		if !o.isNamed(known.Name) || len(known.Cause) > 0 && j.explaining {
			return false
		}
		return !slices.ContainsFunc(known.Cause, func(part string) bool { return !strings.Contains(cause(), part) })
	})
}

// isNamed reports whether a name is that of a failure's invariant or check, or a part of its message of p.Fatalf.
func (o *Outcome) isNamed(name string) bool {
	if v := o.Violation; v != nil {
		return name == v.Invariant.String() || v.Invariant == scenario.NoRecovery && name == v.Key
	}
	return strings.Contains(fmt.Sprint(o.Panic.Value), name)
}

// describe returns a known failure as the test has written it.
func describe(known rules.Accepted) string {
	words := []string{strconv.Quote(known.Name)}
	for _, part := range known.Cause {
		words = append(words, strconv.Quote(part))
	}
	return "Accept(" + strings.Join(words, ", ") + ")"
}
