// Package judge runs one scenario with a test's code, and decides whether it fails. simtest.Check, Run and Replay and every
// sweep go through it, so they cannot disagree.
//
// [Judge.Try] makes one run (run.go). [Judge.Rule] adds the reruns that the run calls for (reruns.go), and looks into its findings
// (findings.go), for which detectors.go has the list. How a run is made is a value, of which callers derive copies (settings.go).
package judge
