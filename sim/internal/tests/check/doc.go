// Package check has only tests, which drive the stages of simtest.Check together: search, judge, coverage, advise and report.
// The name of a test file begins with the stage that it is about (diagnosis stands for advise), or with margin,
// model (package sim/model), tune (package sim/tune) or run (what code meets within one run).
// Other packages put their few tests with a client of go-redis here, because that adds seconds to compiling each test package.
//
// "The way of one Check" in docs/dev/design.md follows a test through the stages.
package check
