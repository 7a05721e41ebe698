package reporter

import (
	"net/http"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBug", F: TestBug},
}

func TestBug(t *testing.T) {
	oneReportADay(t)
}

func oneReportADay(t *testing.T) {
	mailServer := func(p *sim.Process) http.Handler {
		sent := map[string]bool{}
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			day := r.FormValue("day")
			if sent[day] {
				p.Fatalf("the report of %s was sent twice", day)
			}
			sent[day] = true
		})
	}
	beforeMidnight := time.Date(2026, time.March, 31, 23, 59, 30, 0, time.UTC)
	simtest.Check(t, sim.Service().Durable().Date(beforeMidnight),
		func(p *sim.Process) { simtest.Main(p, main) },
		simtest.OwnVariables(),
		simtest.Addresses("A", "localhost:6379"),
		simtest.HTTPHost("mail.internal:8025", mailServer))
}
