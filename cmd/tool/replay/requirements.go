//go:build tools

package main

// No build includes this file. Its import makes "go mod tidy" and "go mod vendor" keep what buildFullReplay compiles.
import _ "driftlock/cmd/replay"
