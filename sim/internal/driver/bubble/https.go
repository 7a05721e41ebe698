package bubble

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"sync"
	"syscall"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/usercode/tcp"
)

// This file lets an https:// call reach a simtest.HTTPHost. TLS ends in the host's socket, as at a load balancer. So
// the host needs no second listener and no further goroutine, and a run with plain HTTP is scheduled as without TLS.

const httpPort, httpsPort = 80, 443

// hostKey is the key of all HTTP hosts. It is no secret: only machines trust it, and they cannot reach a real network.
var hostKey = sync.OnceValue(func() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte("the HTTP hosts of the simulation"))
})

// Trusts implements scheduler.Process.
func (process) Trusts(publicKey any) bool {
	key, ok := publicKey.(ed25519.PublicKey)
	return ok && key.Equal(hostKey().Public())
}

// isHTTPHost reports whether a port of a client is that of a simtest.HTTPHost.
func (d *machineDriver) isHTTPHost(client, port int) bool {
	written, ok := d.w.Rules().HTTPPorts[d.w.Scenario.Clients[client].Name]
	if !ok {
		return false
	}
	served, err := net.LookupPort("tcp", written)
	return err == nil && served == port
}

// servingPort returns the port that gets a connection to a client. An HTTP host on port 80 also has port 443.
func (d *machineDriver) servingPort(client, port int) int {
	if port == httpsPort && d.isHTTPHost(client, httpPort) {
		return httpPort
	}
	return port
}

// endsHandshake reports whether data is a client's last flight of a TLS 1.3 handshake with an HTTP host. Nothing answers
// that, so it is no call, and a report blames the request that follows it.
func (s *socket) endsHandshake(b []byte) bool {
	const changeCipherSpec = 0x14
	return s.sends == 1 && b[0] == changeCipherSpec && s.d.isHTTPHost(s.kernel.Other, s.kernel.Remote.Port)
}

// An httpSocket is an HTTP host's end of a connection. It speaks TLS if the client begins with a handshake.
type httpSocket struct {
	*socket
	detected bool      // the first byte has shown the protocol
	tls      *tls.Conn // nil for plain HTTP
}

var _ runtimehook.Socket = (*httpSocket)(nil)

// Read implements net.Conn.
func (s *httpSocket) Read(b []byte) (int, error) {
	if err := s.detectProtocol(); err != nil {
		return 0, err
	}
	if s.tls != nil {
		return s.tls.Read(b)
	}
	return s.socket.Read(b)
}

// Write implements net.Conn.
func (s *httpSocket) Write(b []byte) (int, error) {
	if s.tls != nil {
		return s.tls.Write(b)
	}
	return s.socket.Write(b)
}

// detectProtocol waits for the first bytes of the connection, or for its end.
func (s *httpSocket) detectProtocol() error {
	for !s.detected {
		if err := s.unusable(&s.readDeadline); err != nil {
			return err
		}
		var first [2]byte
		n, err := s.kernel.Read(first[:], true)
		if err == syscall.EAGAIN {
			s.await(nil)
			continue
		}
		s.detected = true
		if errno, isBroken := err.(syscall.Errno); isBroken { // the kernel reports that only once
			return fromSyscall("read", errno)
		}
		if tcp.BeginsTLS(first[:n]) {
			s.tls = tls.Server(s.socket, s.tlsConfig())
		}
	}
	return nil
}

func (s *httpSocket) tlsConfig() *tls.Config {
	dialled, _, _ := net.SplitHostPort(s.kernel.Address)
	return &tls.Config{
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return certificateFor(cmp.Or(hello.ServerName, dialled))
		},
		NextProtos:             []string{"http/1.1"}, // traces and aimed faults see no request of HTTP/2
		SessionTicketsDisabled: true,                 // a client's cache of sessions may outlive the run
	}
}

// certificateFor returns a self-signed certificate for a name or an IP address, which is valid at any date of a scenario.
func certificateFor(name string) (*tls.Certificate, error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{name}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, hostKey().Public(), hostKey())
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: hostKey()}, nil
}
