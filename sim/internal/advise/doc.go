// Package advise shrinks a failure (shrink.go), finds its cause (explain.go), the setter of the space that would
// prevent it (prevent.go), and what to change in the code (work_advice.go). It does so by experiments, which count for
// no verdict.
package advise
