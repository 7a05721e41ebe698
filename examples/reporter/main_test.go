package main

import (
	"net/http"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"
)

func TestFixed(t *testing.T) { oneReportADay(t, "-fixed") }

func oneReportADay(t *testing.T, args ...string) {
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
		func(p *sim.Process) { simtest.Main(p, main, args...) },
		simtest.OwnVariables(),
		simtest.Addresses("A", "localhost:6379"),
		simtest.HTTPHost("mail.internal:8025", mailServer))
}

// To see the report: FAIL=1 go test -run 'TestBug$' -rapid.seed=1 -rapid.nofailfile
func TestBug(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	oneReportADay(t)
}
