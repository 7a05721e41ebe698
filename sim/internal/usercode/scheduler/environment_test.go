//go:build unix

package scheduler

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"net"
	"testing"
	"time"
)

func TestInterfaces(t *testing.T) {
	const mac = "02:00:0a:01:02:03"
	simulate(t, 1, func() {
		equal(t, "addresses", fmt.Sprint(net.InterfaceAddrs()), "[127.0.0.1/8 10.1.2.3/24] <nil>")
		all, _ := net.Interfaces()
		byName, _ := net.InterfaceByName("eth0")
		byIndex, _ := net.InterfaceByIndex(2)
		for _, eth0 := range []*net.Interface{&all[1], byName, byIndex} {
			equal(t, "hardware address", eth0.HardwareAddr.String(), mac)
			equal(t, "addresses of eth0", fmt.Sprint(eth0.Addrs()), "[10.1.2.3/24] <nil>")
		}
		equal(t, "an unknown name is an error", second(net.InterfaceByName("eth1")) != nil, true)
	})
}

func TestTrust(t *testing.T) {
	verifier := func(key ed25519.PrivateKey) func(name string) bool {
		template := &x509.Certificate{DNSNames: []string{"pay"}, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		succeed(t, err)
		certificate, err := x509.ParseCertificate(der)
		succeed(t, err)
		return func(name string) bool {
			return second(certificate.Verify(x509.VerifyOptions{DNSName: name, Roots: x509.NewCertPool()})) == nil
		}
	}
	_, otherKey, err := ed25519.GenerateKey(nil)
	succeed(t, err)
	host, other := verifier(trustedKey), verifier(otherKey)
	simulate(t, 1, func() {
		equal(t, "a host's certificate", host("pay"), true)
		equal(t, "for another name", host("shop"), false)
		equal(t, "another certificate", other("pay"), false)
	})
	equal(t, "outside the simulation", host("pay"), false)
}

func TestSocketFile(t *testing.T) {
	onConnection(t, "descriptor", func(c *net.TCPConn) { equal(t, "it fails", second(c.File()) != nil, true) })
}
