package replay

import (
	"os"
	"runtime/debug"
	"time"
)

// collectEarly makes the collector of a long "run" or "shrink" start when the heap has grown by a tenth,
// unless the user has set GOGC. Most of that heap is the history, which has no pointers: a collection costs
// little, and the default would let as much garbage pile up beside it. Short runs are faster with the default.
func collectEarly(args []string) {
	cmd, _, err := rootCommand().Find(args)
	if err != nil || os.Getenv("GOGC") != "" {
		return
	}
	if cmd.Name() == "run" || cmd.Name() == "shrink" {
		time.AfterFunc(200*time.Millisecond, func() { debug.SetGCPercent(10) })
	}
}
