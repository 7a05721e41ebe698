// Package protocol implements bubble.Protocol, and pins each signature that has it or bubble.Keys.
package protocol

import (
	"testing"

	"driftlock/redlock"
	"driftlock/sim/bubble"
	"driftlock/sim/simredis"
	"driftlock/sim/world"
)

type protocol interface {
	Split(b []byte) (n int, setup bool, text string)
	Serve(k *bubble.Keys, b []byte) []byte
}

type keys interface {
	Wall() int64
	Get(key string) (value string, when int64, ok bool)
	Mine(key string) bool
	Do(req *redlock.Request) redlock.Reply
}

var (
	_ bubble.Protocol = protocol(nil)
	_ protocol        = bubble.Protocol(nil)
	_ keys            = &bubble.Keys{}

	_ func(*testing.T, func() bubble.Protocol) world.Option = bubble.In

	_ func() bubble.Protocol = simredis.New
)
