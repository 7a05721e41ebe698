// Not simulated: a memo only saves time.

package wire

import (
	"sync"
	"sync/atomic"
)

// remembering returns a function that remembers the results of f, because code sends the same few statements again and
// again. It locks no mutex, which would be one of the simulation.
func remembering(f func(string) string) func(string) string {
	const longest, most = 16 << 10, 1024
	var results sync.Map
	var added atomic.Int64
	return func(text string) string {
		if result, known := results.Load(text); known {
			return result.(string)
		}
		result := f(text)
		if len(text) > longest {
			return result
		}
		if added.Add(1)%most == 0 {
			results.Clear()
		}
		results.Store(text, result)
		return result
	}
}
