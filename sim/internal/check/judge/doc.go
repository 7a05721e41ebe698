// Package judge runs one scenario with a test's code, and decides whether it fails. simtest.Check, Run and Replay and every
// sweep go through it, so they cannot disagree.
//
// [Judge.Try] makes one run (run.go), and [Judge.Rule] adds the reruns that the run calls for. decide.go has all steps that
// decide whether a run counts as failed, in their order. detectors.go lists what may be wrong without violating an invariant.
package judge
