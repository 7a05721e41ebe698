package tickets

import (
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBug", F: TestBug},
}

func TestBug(t *testing.T) {
	sellsEachSeatOnce(t)
}

func sellsEachSeatOnce(t *testing.T) {
	buyer := func(p *sim.Process) {
		owners := p.Shared("owners", func() any { return new(sync.Map) }).(*sync.Map)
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
	simtest.Check(t, sim.Service(), func(p *sim.Process) { simtest.Main(p, main) },
		simtest.OwnVariables(), simtest.Env("DATABASE_URL=postgres://db/tickets?sslmode=disable"),
		simpg.Host(t, "db", simpg.SQL(schema)),
		simtest.LoadBalancer("tickets:8080"), simtest.Users(2, buyer), simtest.Sometimes("a seat is sold"))
}
