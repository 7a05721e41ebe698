package application

import (
	"fmt"
	"net"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestAllowErrorsOfResolvedAddress(t *testing.T) {
	work := func(p *sim.Process) {
		address, err := net.ResolveTCPAddr("tcp", "c1:7001")
		if err != nil {
			p.Fatalf("%v", err)
		}
		net.Dial("tcp", address.String())
		if conn, err := net.Dial("tcp", "A:6379"); err == nil {
			fmt.Fprint(conn, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
			conn.Read(make([]byte, 16))
			conn.Close()
		}
	}
	t.Run("same", func(t *testing.T) {
		prints(t, func() { simtest.Check(t, sim.Service().Calm(), work, simtest.AllowErrors("c1:7001")) },
			"scenarios passed", "!FAIL")
	})
	t.Run("other", func(t *testing.T) {
		prints(t, func() { simtest.Check(t, sim.Service().Calm(), work, simtest.AllowErrors("c1:7002", "c2:7001")) },
			"FAIL", ":7001 never worked")
	})
}
