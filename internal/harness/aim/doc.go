// Package aim is the aimed search. It runs code without faults, and derives from that the runs in which a fault meets the code
// at its weakest: at each distinct call, and at the edge of each lease.
//
// It only chooses scenarios. A [Lab] runs and judges them. All that the search has done or left out is in its [Ledger],
// which has no prose. calm.go, time_scales.go and inputs.go make the runs without faults; calls.go, places.go, steps.go and
// outages.go plan the faults; aim.go runs them by priority.
//
// # A measurement
//
// The drift margin is measured from outside, by the work that the test has marked. Take code that sets a key for 10 s, trusts
// it for 9 s, and works for up to 2 s. The holder's clock is 0.5 % slow, and all others are 0.5 % fast:
//
//	true time  holder                                    rival
//	0          SET NX succeeds: the anchor
//	0          is cut off from all machines, and paused
//	7.1 s      wakes, has time left, and works
//	9.045 s    its deadline ends the work: the departure
//	9.949 s                                              would be refused
//	9.950 s                                              gets the key: the arrival
//
// The margin is 9.950 s - 9.045 s = 905 ms. These steps find that run:
//
//  1. A stage is a run without faults in which the holder does the work (staging.go). It shows the anchors: the requests that
//     may grant or renew the lease (stage.go).
//  2. A trial is the stage with the holder cut off after one anchor (trial.go). A sighting is what its history shows.
//  3. A bisection over the rival's start finds the arrival (rival.go). A rival that waits for a timer of its own is paused
//     and woken instead, as is one on a schedule (scheduled_rivals.go), and its requests are delayed (late_rivals.go).
//  4. A bisection over the length of a pause finds the departure (holder.go). Above, no pause leads to work after 9.045 s,
//     which shows a deadline. Then each reply is delayed, which moves the deadline of a holder that counts from a reply.
//  5. Their difference is the finding of that anchor (edge.go). If it is negative, a run with both violates an invariant.
//  6. The least finding is the margin, once two seeds agree on it (tally.go). A random search may then lower it (refuter.go).
//
// Each run shows a gap of at least the true margin, so a margin is the least that was found, and no proof.
package aim
