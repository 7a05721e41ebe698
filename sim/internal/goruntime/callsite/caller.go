// Not simulated: the answer depends only on the binary.

package callsite

import (
	"hash/fnv"
	"slices"
	"strconv"
)

// A Caller tells apart the ways on which code gets to a call. The zero Caller is unknown.
type Caller struct {
	Stack uint64 // a hash of the lines that lead to the call, without their folders, which differ between shards
	Root  uint64 // a hash of the function at the root of its goroutine
}

// CallerOf returns the Caller of a stack. The library that speaks to the server does not count if other code has called it,
// because it gets to one request on several ways. Nor does it count how often a line recurs.
func CallerOf(frames []Frame) Caller {
	code := libraries(frames)
	if len(code) == 0 {
		return Caller{}
	}
	root := code[len(code)-1].Function
	isClient := func(f Frame) bool { return !f.isUsers() && f.repository() == code[0].repository() }
	if outer := slices.DeleteFunc(slices.Clone(code), isClient); len(outer) > 0 {
		code = outer
	}
	var lines []string
	for _, f := range code {
		lines = append(lines, f.Function+":"+strconv.Itoa(f.Line))
	}
	slices.Sort(lines)
	return Caller{hash(slices.Compact(lines)...), hash(root)}
}

func hash(texts ...string) uint64 {
	h := fnv.New64a()
	for _, text := range texts {
		h.Write([]byte(text))
	}
	return h.Sum64()
}

// IsUsers reports whether the call that returns to pc is in the main module, and not in the simulator or the lock.
func IsUsers(pc uintptr) bool { return Stack{pc}.Frames()[0].isUsers() }

// CalledByDriftlock reports whether the simulator or the lock has made the call of the standard library whose hook is
// running.
func CalledByDriftlock() bool { return callerOfHook(Here().Frames()).isOurs() }

// callerOfHook returns the zero Frame if the standard library is alone.
func callerOfHook(frames []Frame) Frame {
	for len(frames) > 0 && frames[0].isSimulator() {
		frames = frames[1:]
	}
	if i := slices.IndexFunc(frames, func(f Frame) bool { return !f.isStandard() }); i >= 0 {
		return frames[i]
	}
	return Frame{}
}
