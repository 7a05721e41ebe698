// Package racedetector tells the race detector of an order between goroutines that it cannot see. Without -race, it does nothing.
//
// In a bubble, the simulator runs only while all code is blocked. The detector misses that order in two places, so each call
// that a workload can make follows two rules:
//
//   - A goroutine that package time has woken does not seem to come after the simulator. So outside of a turn (see
//     world.Driver.Enter), a call reads only what never changes during the run, or hides the access with go:norace.
//     A mutex is the last choice, because it orders its callers, and so hides their own races.
//   - A goroutine that blocks in sync.WaitGroup.Wait does not seem to come before the simulator, because Wait turns the
//     detector off. So a call that has had a turn calls [Release] on the run's history before the user's code continues.
//     The driver calls [Acquire] on the history whenever all code is blocked.
//
// TestNoFalseRace of package bubble tries each call in both places.
package racedetector
