// Package aim plans the aimed search. It runs code without faults, and derives from that the runs in which a fault meets the
// code at its weakest: at each distinct call, and at the end of each lease, which package margin finds.
//
// It only chooses scenarios. A [Lab] runs and judges them. All that the search has done or left out is in its
// [searchplan.Plan].
//
// aim.go connects the parts, and runs the jobs of agenda.go. time_scales.go and inputs.go make the runs without faults, which
// baselines.go draws. calls.go, call_sites.go, clock_steps.go, outages.go and disruptions.go plan the faults, within what
// scope.go allows. work.go, variants.go, margins.go and promises.go plan the measurements.
package aim
