// Package aim plans the aimed search. It runs code without faults, and derives from that the runs in which a fault meets the
// code at its weakest: at each distinct call, and at the end of each lease, which package margin finds.
//
// It only chooses scenarios. A [Lab] runs and judges them. All that the search has done or left out is in its [ledger.Ledger].
// calm.go, time_scales.go and inputs.go make the runs without faults; calls.go, places.go, clock_steps.go, outages.go and
// drills.go plan the faults; work.go, variants.go, margins.go and promises.go plan the measurements; aim.go runs all those by
// priority.
package aim
