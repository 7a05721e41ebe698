// Package peerlease tests a lease that machines grant to each other, such as the lease of an elected leader.
//
// With Process.Promises, each voter reports whom it backs, and for how long. The holder must stop before those promises
// expire. While its renewals succeed, a holder that would stop too late is never noticed. So this package takes a run that
// has passed, picks a promise in it, and repeats the run with the holder isolated just after that promise:
//
//	0s     c1 asks for votes, and c2 promises to back it for 4s
//	0s+1ns c1 can no longer send. Its clock runs 1% slow, and the others run 1% fast
//	3.96s  the promise expires on c2's clock, so c2 could back a rival
//	4.04s  c1's clock shows 4s, and c1 stops leading
//
// The drift margin is the time from the holder's stop to the expiry: here it is -80ms, which is a bug. The verdict
// calculates both instants, so one run is enough. (Package margin can't see when a lease in a fake expires. It needs a
// rival and a bisection.)
//
// [Measure] finds the smallest margin of a lease, for simtest.Check. [RandomScenario] picks one such run, for
// simtest.Property. [Splits] leaves the holder some of its peers instead. [WorstGap] says how much earlier a holder
// that has failed must stop.
package peerlease
