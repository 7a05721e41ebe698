// Command replay finds out when and why a distributed lock fails, and which settings prevent it.
package main

import "driftlock/sim/replay"

func main() { replay.Main() }
