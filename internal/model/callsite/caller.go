// Not simulated: the answer depends only on the binary.

package callsite

import "slices"

// IsUsers reports whether the call that returns to pc is in the main module, and not in the simulator or the lock.
func IsUsers(pc uintptr) bool { return Stack{pc}.Frames()[0].isUsers() }

// CalledByDriftlock reports whether the simulator or the lock has made the call of the standard library whose hook is
// running.
func CalledByDriftlock() bool {
	frames := Here().Frames()
	for len(frames) > 0 && frames[0].isSimulator() {
		frames = frames[1:]
	}
	i := slices.IndexFunc(frames, func(f Frame) bool { return !f.isStandard() })
	return i >= 0 && frames[i].isOurs()
}
