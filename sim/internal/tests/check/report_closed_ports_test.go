package check_test

import (
	"net"
	"testing"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
)

func TestReportExplainsARefusedLocalhost(t *testing.T) {
	machines.Need(t)
	dials := func(address string) sim.Workload {
		return func(p *sim.Process) {
			if _, err := net.Dial("tcp", address); err != nil {
				p.Fatalf("%v", err)
			}
		}
	}
	space := sim.Service().Calm().Clients(1, 1)
	check(t, space, 0, dials("localhost:6379")).fails(t, "Hint: dial tcp localhost:6379: .*nothing listens on that port of c1")
	check(t, space, 0, dials("c1:80")).fails(t, "connection refused", "!Hint:")
}
