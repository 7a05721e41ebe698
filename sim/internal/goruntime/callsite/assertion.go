package callsite

import "slices"

// Assertion returns the user's innermost line in the stack of a call of Process.Fatalf, Errorf or FailNow. It returns ""
// if a check of the simulator's own has made the call, as in package simlock.
func Assertion(frames []Frame) string {
	caller := slices.IndexFunc(frames, func(f Frame) bool {
		return !f.within(ownPackage, module+"/sim/internal/run/world") && f.pkg() != module+"/sim"
	})
	own := slices.IndexFunc(frames, Frame.isUsers)
	if caller < 0 || own < 0 || frames[caller].isSimulator() {
		return ""
	}
	return frames[own].place()
}
