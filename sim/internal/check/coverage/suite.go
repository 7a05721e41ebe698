package coverage

import (
	"errors"
	"fmt"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/check/coverage/ledger"
)

// This file keeps advice on the space and the workload from the user of a suite, who has neither: see config.Suite.

// outsideSuite returns some advice, or "" in a suite.
func (c *Coverage) outsideSuite(advice string) string { return prose.If(!c.IsInSuite, advice) }

// whyUnmeasured is whyNoMargin as the user of this test should read it.
func (c *Coverage) whyUnmeasured(reason ledger.Reason) string {
	if c.IsInSuite {
		return WithoutAdvice(whyNoMargin[reason])
	}
	return whyNoMargin[reason]
}

// WithoutAdvice returns why a margin was not measured, without the second sentence that says how to change the test.
func WithoutAdvice(reason string) string {
	if reason == whyNoMargin[ledger.NoTrace] {
		return "once the holder is cut off, nothing shows when it stops"
	}
	first, _, _ := strings.Cut(reason, ". ")
	return first
}

// ErrNoLease is ErrNoWork for a suite.
var ErrNoLease = errors.New("the drift margin was not measured: in runs without faults, no client gets a valid lease")

// marginErrorOfSuite is MarginError for a margin that a suite has demanded in vain.
func (c *Coverage) marginErrorOfSuite(m *ledger.Margin, isTooSmall bool, unmeasured []string) error {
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
