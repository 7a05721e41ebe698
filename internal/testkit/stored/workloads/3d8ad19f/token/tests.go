package token

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestWithoutLeeway", F: TestWithoutLeeway},
}

func acceptsFreshTokens(t *testing.T, leeway time.Duration) {
	simtest.RequireMachines(t)
	type issued struct {
		token Token
		at    time.Duration // in true time
	}
	simtest.Check(t, sim.Service().Clients(2, 2).Skew(time.Second), func(p *sim.Process) {
		latest := p.Shared("token", func() any { return new(issued) }).(*issued)
		for ; p.Context().Err() == nil; p.Sleep(700 * time.Millisecond) {
			if p.Name() == "c1" {
				at := p.TrueTime()
				*latest = issued{Issue(), at}
			} else if got := *latest; got != (issued{}) && !got.token.Valid(leeway) {
				if age := p.TrueTime() - got.at; age < TTL/2 {
					p.Fatalf("a token was refused at the age of %v", age)
				}
			}
		}
	})
}

func TestWithoutLeeway(t *testing.T) {
	acceptsFreshTokens(t, 0)
}
