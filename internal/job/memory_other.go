//go:build !unix

package job

import "math"

// canAllocate reports whether this much memory fits the address space.
func canAllocate(bytes int64) bool { return bytes <= math.MaxInt }
