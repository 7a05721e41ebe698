// Package judge runs one scenario with a test's code, and decides whether it fails. simtest.Check, Run and Replay and every
// sweep go through it, so they cannot disagree.
//
// A violation alone doesn't fail a run. Say that a run ends with the violation no-recovery, because the service has not come
// back 30s after the last fault. It goes through three steps:
//
//  1. [Judge.Try] makes the run (run.go), and looks only at that run (decide.go). The code has not panicked, and nothing
//     excuses the violation, so that is the failure.
//  2. [Judge.Rule] makes the reruns that the failure calls for (reruns.go). If the service does come back in a longer run,
//     that run stands for the scenario, and passes. After a pass, Rule also tries the near misses.
//  3. [Judge.Settle] says whether a failure that is left must be reported (failed_runs.go).
//
// A new excuse belongs in one of the three. Callers excuse a run only for what they alone know: Search.judgeFitted may
// replace it by a run that fits the code's TTL, and the aimed search has ExcusesSilence and its probes. Whether the whole
// test fails is for checkjob.Decide to say. detectors.go lists what may be wrong without violating an invariant.
package judge
