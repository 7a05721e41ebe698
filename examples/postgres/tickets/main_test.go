package main

import (
	"errors"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
)

func sellsEachSeatOnce(t *testing.T, args ...string) {
	if err := simpg.Available(); err != nil {
		t.Skip(err)
	}
	buyer := func(p *sim.Process) {
		owners := sim.Shared(p, "owners", func() *sync.Map { return new(sync.Map) })
		pending := errors.New("no response has said so")
		p.Eventually("all seats are sold", func() error { return pending })
		client := http.Client{Timeout: 5 * time.Second}
		for pending != nil && p.Sleep(time.Second) == nil {
			res, err := client.Post("http://tickets:8080/seats", "", nil)
			if err != nil {
				continue
			}
			res.Body.Close()
			switch seat := res.Header.Get("Location"); res.StatusCode {
			case http.StatusCreated:
				p.Reached("a seat is sold")
				if owner, taken := owners.LoadOrStore(seat, p.Name()); taken {
					p.Fatalf("%s was sold to %s and to %s", seat, owner, p.Name())
				}
			case http.StatusGone:
				pending = nil
			}
		}
	}
	simtest.Check(t, sim.Service(), func(p *sim.Process) { simtest.Main(p, main, args...) },
		simtest.OwnVariables(), simtest.Env("DATABASE_URL=postgres://db/tickets?sslmode=disable"),
		simpg.Host(t, "db", simpg.SQL(schema)),
		simtest.LoadBalancer("tickets:8080"), simtest.Users(2, buyer), simtest.Sometimes("a seat is sold"))
}

// To see the report: FAIL=1 go test -run 'TestBug$' -rapid.seed=1 -rapid.nofailfile
func TestBug(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	sellsEachSeatOnce(t)
}

func TestFixed(t *testing.T) {
	sellsEachSeatOnce(t, "-fixed")
}
