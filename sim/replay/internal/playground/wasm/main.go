//go:build js

// Command play runs scenarios for the page on which people try to break the lock. "replay play --out"
// compiles it to WebAssembly.
package main

import (
	"runtime/debug"
	"syscall/js"

	"driftlock/sim/replay/internal/playground"
)

func main() {
	debug.SetGCPercent(1000) // a run is short, and the collector has only one thread here
	js.Global().Set("driftlock", js.FuncOf(func(_ js.Value, args []js.Value) any {
		answer := playground.Call(args[0].String(), args[1].String())
		return map[string]any{"text": answer.Text, "error": answer.Error}
	}))
	select {} // the page calls the function
}
