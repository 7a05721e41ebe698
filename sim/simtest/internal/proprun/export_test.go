package proprun

import "driftlock/sim/internal/coverage"

// Coverage returns what the cases of the test's property have covered so far.
func (test *Test) Coverage() *coverage.Coverage { return &test.property.summary.coverage }
