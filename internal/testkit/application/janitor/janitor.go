// Package janitor has goroutines from its init function on, which use its variables all the time.
package janitor

import (
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"example.com/library"
)

var (
	mu     sync.Mutex
	sweeps = map[string]int{}
)

func init() {
	runtime.GC() // this starts its workers, which must not be held
	go func() {
		for range time.Tick(time.Millisecond) {
			sweep("tick")
		}
	}()
	if _, onMachine := os.LookupEnv("ON_MACHINE"); onMachine {
		return
	}
	go func() { // it never blocks, except in a system call
		for {
			nap()
			sweep("call")
		}
	}()
	go func() { // it often owns a mutex that the programs share
		for {
			library.Locked(nap)
			time.Sleep(time.Millisecond)
		}
	}()
}

func nap() { syscall.Select(0, nil, nil, nil, &syscall.Timeval{Usec: 300}) }

func sweep(kind string) {
	mu.Lock()
	defer mu.Unlock()
	sweeps[kind]++
}

// Sweeps returns how many of a kind the goroutines have made.
func Sweeps(kind string) int {
	mu.Lock()
	defer mu.Unlock()
	return sweeps[kind]
}
