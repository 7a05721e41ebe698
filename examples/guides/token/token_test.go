package token

import (
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
)

func acceptsFreshTokens(t *testing.T, leeway time.Duration) {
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

// To see the report: FAIL=1 go test -run 'TestWithoutLeeway$' -rapid.seed=1 -rapid.nofailfile
func TestWithoutLeeway(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	acceptsFreshTokens(t, 0)
}

func TestWithLeeway(t *testing.T) { acceptsFreshTokens(t, time.Second) }
