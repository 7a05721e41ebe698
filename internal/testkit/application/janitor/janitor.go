// Package janitor has a goroutine from its init function on, which uses its variables all the time.
package janitor

import (
	"runtime"
	"sync"
	"time"
)

var (
	mu     sync.Mutex
	sweeps = map[string]int{}
)

func init() {
	runtime.GC() // this starts its workers, which must not be held
	go func() {
		for range time.Tick(time.Millisecond) {
			mu.Lock()
			sweeps["all"]++
			mu.Unlock()
		}
	}()
}

// Sweeps returns how many the goroutine has made.
func Sweeps() int {
	mu.Lock()
	defer mu.Unlock()
	return sweeps["all"]
}
