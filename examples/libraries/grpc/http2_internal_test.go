package grpc

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"testing"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"golang.org/x/net/http2"
)

// This checks Driftlock itself. It is here because gRPC brings x/net, which the main module does not require.
func TestHTTP2ConfiguredAfterClone(t *testing.T) {
	machines.Need(t)
	var protocol string
	work := func(p *sim.Process) {
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.EnableHTTP2 = true
		server.StartTLS()
		defer server.Close()
		roots := x509.NewCertPool()
		roots.AddCert(server.Certificate())
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
		transport.Clone() // the transport now chooses its default protocols
		//lint:ignore SA1019 programs still call it
		if err := http2.ConfigureTransport(transport); err != nil {
			p.Fatalf("%v", err)
		}
		client := http.Client{Transport: transport}
		response, err := client.Head(server.URL)
		if err != nil {
			p.Fatalf("%v", err)
		}
		protocol = response.Proto
	}
	_, err := sim.Run(scenario.Plain(1, 1), simtest.InBubble(t), sim.Do(work))
	if err != nil || protocol != "HTTP/2.0" {
		t.Errorf("got the protocol %q and the error %v, want HTTP/2.0", protocol, err)
	}
}
