package coverage

import (
	"errors"
	"fmt"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/check/searchplan"
)

// This file keeps advice on the space and the workload from the user of a suite, who has neither: see config.Suite.

// outsideSuite returns some advice, or "" in a suite.
func (c *Coverage) outsideSuite(advice string) string { return prose.If(!c.IsInSuite, advice) }

// whyUnmeasured returns a reason as the user of this test should read it.
func (c *Coverage) whyUnmeasured(reason searchplan.Reason) string {
	if c.IsInSuite {
		return whyInSuite(reason)
	}
	return whyAndCure(reason)
}

func whyInSuite(reason searchplan.Reason) string {
	if reason == searchplan.NoTrace {
		return "once the holder is cut off, nothing shows when it stops"
	}
	return whyNoMargin[reason]
}

// WithoutAdvice returns the Reason of a grid.Margin as the user of a suite should read it. That type has only the text,
// which is therefore looked up whole.
func WithoutAdvice(text string) string {
	for reason := range whyNoMargin {
		if text == whyAndCure(reason) {
			return whyInSuite(reason)
		}
	}
	return text
}

// ErrNoLease is ErrNoWork for a suite.
var ErrNoLease = errors.New("the drift margin was not measured: in runs without faults, no client gets a valid lease")

// marginErrorOfSuite is MarginError for a margin that a suite has demanded in vain.
func (c *Coverage) marginErrorOfSuite(m *searchplan.Margin, isTooSmall bool, unmeasured []string) error {
	switch {
	case c.LeaseCure != "":
		return errors.New(c.LeaseCure)
	case isTooSmall:
		cure := allowanceAdvice(c.Ledger, m, *c.MinMargin)
		return fmt.Errorf("the drift margin is %s: %s", marginText(c.Ledger, m), cure)
	case len(unmeasured) > 0:
		return errors.New("the drift margin was not measured " + unmeasured[0])
	}
	return ErrNoLease
}
