package main

import (
	"testing"

	"driftlock/sim/simtest"
)

// TestBubble is for profiles, under "go test" or "replay test". A benchmark cannot have a bubble.
//
//	go test -run TestBubble -cpu 1 -count 100 -cpuprofile cpu.out
func TestBubble(t *testing.T) {
	run := simulator(simtest.InBubble(t))
	for seed := range uint64(30) {
		if err := run(seed); err != nil {
			t.Fatal(err)
		}
	}
}
