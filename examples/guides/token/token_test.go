package token

import (
	"testing"
	"time"

	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func acceptsFreshTokens(t *testing.T, leeway time.Duration) {
	simtest.RequireMachines(t)
	type issued struct {
		token Token
		at    time.Duration // in true time
	}
	simtest.Check(t, sim.Service().Clients(2, 2).Skew(time.Second), func(p *sim.Process) {
		latest := sim.Shared(p, "token", func() *issued { return new(issued) })
		for ; p.Context().Err() == nil; p.Sleep(700 * time.Millisecond) {
			if p.Name() == "c1" {
				at := p.TrueTime()
				*latest = issued{Issue(), at}
			} else if got := *latest; got.token.Valid(leeway) {
				p.Reached("a token is accepted")
			} else if got != (issued{}) {
				if age := p.TrueTime() - got.at; age < TTL/2 {
					p.Fatalf("a token was refused at the age of %v", age)
				}
			}
		}
	}, simtest.Sometimes("a token is accepted"))
}

func TestWithoutLeeway(t *testing.T) {
	child.Fails(t, func() { acceptsFreshTokens(t, 0) }, "a token was refused")
}

func TestWithLeeway(t *testing.T) { acceptsFreshTokens(t, time.Second) }
