// Package protocol connects the simulated Redis server to the servers of a bubble.
package protocol

import (
	"driftlock/internal/goredis"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/service/bubble"
	"driftlock/sim/internal/service/redis/server"
)

// New returns one simulated Redis server, in the form that [bubble.In] takes. It also silences the log of go-redis.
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
