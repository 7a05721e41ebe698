// Not simulated: the answer depends only on the binary.

package callsite

// IsUsers reports whether the call that returns to pc is in the main module, and not in the simulator or the lock.
func IsUsers(pc uintptr) bool { return Stack{pc}.Frames()[0].isUsers() }
