// Package simredis simulates Redis servers, and connects go-redis clients to them over the
// simulated network. Use it in tests with package simtest, which sets up the servers.
//
// A server has strings, hashes, lists, sets, sorted sets and streams, which expire on its own wall clock and suffer
// the scenario's faults. It has transactions, Lua scripts, pub/sub, blocking commands and client tracking, in RESP2
// and RESP3. If your code uses a command that is not simulated, the test fails and names that command.
// docs/reference/simulated-redis.md lists the main gaps.
package simredis

import (
	"driftlock/internal/goredis"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/service/bubble"
	"driftlock/sim/internal/service/redis/server"
)

// New returns one simulated Redis server, in the form that [bubble.In] takes. It also silences the log of go-redis.
// Tests that use package simtest do not need to call it.
func New() bubble.Protocol {
	goredis.DiscardLog()
	return &protocol{}
}

type protocol struct{ server server.Server }

var _ endpoint.Parser = (*protocol)(nil)

func (p *protocol) Parse(b []byte) endpoint.Message { return server.Parse(b) }

func (p *protocol) Split(b []byte) (n int, setup bool, text string) {
	m := p.Parse(b)
	return m.Length, m.Setup, m.Text
}

func (p *protocol) Serve(k *bubble.Keys, b []byte) []byte { return p.server.Serve(k.Conn(), b) }
