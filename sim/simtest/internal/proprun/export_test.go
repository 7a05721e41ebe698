package proprun

import (
	"testing"

	"driftlock/sim/internal/check/coverage"
	"driftlock/sim/simtest/internal/testenv"
)

// CoverageOf returns what the cases of a test's property have covered so far.
func CoverageOf(t *testing.T) *coverage.Coverage { return &propertyOf(testenv.Of(t), true).coverage }
