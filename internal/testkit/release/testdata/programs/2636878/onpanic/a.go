package x

import (
	"driftlock/sim"
	"fmt"
)

var _ = sim.OnPanic(func(p sim.Panic) { fmt.Println(p) })
