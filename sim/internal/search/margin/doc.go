// Package margin measures the drift margin of marked work: the time from the last moment at which a holder that is cut
// off still works, to the first at which a rival can. [Measure] is its entry. It makes its runs through a [Testbed], and
// plans nothing.
//
// # A measurement
//
// The margin is measured from outside, so nothing needs to know where the lease is kept. Take code that sets a key for 10
// s, trusts it for 9 s, and works for up to 2 s. The holder's clock is 0.5 % slow, and all others are 0.5 % fast:
//
//	true time  holder                                    rival
//	0          SET NX succeeds: the cut point
//	0          is cut off from all machines, and paused
//	7.1 s      wakes, has time left, and works
//	9.045 s    its deadline ends the work
//	9.949 s                                              would be refused
//	9.950 s                                              gets the key, and works
//
// The holder's exit is the last moment at which it works, and the rival's entry is the first. The margin is the earliest
// entry minus the latest exit: 9.950 s - 9.045 s = 905 ms. These steps find that run:
//
//  1. A baseline is a run without faults in which the holder does the work (participants.go). It shows the cut points:
//     the ends of the requests that may grant or renew the lease (baseline.go).
//  2. A trial is the baseline with the holder partitioned from one cut point on (trial.go). A trialResult has its exit
//     and its entry (work.go). A trial is undelayed if the cut is all that happens to the holder.
//  3. A bisection over the rival's start finds the rivalEntry (rival.go). A rival that waits for a timer of its own
//     is paused and woken instead, as is one on a schedule (scheduled_rivals.go), and its requests are delayed
//     (late_rivals.go). Its wait for a timer between its grant and its work is taken out (rival_wait.go). One
//     that needs longer than a lease to reach its work starts before the holder's grant (early_rivals.go).
//  4. Delays of the holder find the holderExit. Read holder.go, which lists them with an example for each. Above, no pause
//     leads to work after 9.045 s, which shows a deadline (holder_pauses.go). Late replies may then move that deadline
//     (holder_replies.go), or let a request outlast it (last_request.go) while the renewals are lost (renewals.go).
//  5. Entry minus exit is the estimate of that cut point (cut_point.go), and a cutResult has both. If the estimate is
//     negative, a run with both violates an invariant (overlap.go).
//  6. The least estimate is the margin, once two seeds agree on it (estimates.go). A random search may then lower it
//     (refuter.go).
//
// A measurement that has spent its budget of runs stops before the next cut point, and is incomplete (budget.go).
//
// testdata/transcripts has five measurements, with a line for each trial. Begin with lease.txt.
//
// Each run shows a gap of at least the true margin, so a margin is the least that was found, and no proof. Timers,
// random waits and inputs have no end of shapes, so add no step for another one: package overrun is the general answer.
package margin
