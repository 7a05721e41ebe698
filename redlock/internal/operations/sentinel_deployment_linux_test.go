package operations

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit/testservers"

	"github.com/redis/go-redis/v9"
)

const (
	masterName = "mymaster"
	backlog    = "8" // connections that the kernel accepts for a frozen server
)

// A member is a Redis server or a sentinel, with a patient client for the test's own commands.
type member struct {
	*testservers.Server
	admin *redis.Client
}

// A sentinelDeployment is a primary, its replica and three sentinels, all on loopback. The first sentinel counts as being on the
// primary's host.
type sentinelDeployment struct {
	t                *testing.T
	tls              *tls.Config // nil: plain TCP
	tlsArgs          []string
	primary, replica member
	sentinels        []member
}

// newSentinelDeployment starts the servers. Only the first sentinel knows the primary yet, so each client that connects now
// chooses that one, as a third of all clients would by chance.
func newSentinelDeployment(t *testing.T, useTLS bool) *sentinelDeployment {
	d := &sentinelDeployment{t: t}
	if useTLS {
		d.makeCertificate()
	}
	d.primary = d.start("--repl-diskless-sync-delay", "0")
	host, port, _ := net.SplitHostPort(d.primary.Addr)
	d.replica = d.start("--replicaof", host, port)
	d.awaitInfo(d.replica, "master_link_status:up")
	for range 3 {
		d.sentinels = append(d.sentinels, d.start(testservers.AsSentinel))
	}
	d.monitor(d.sentinels[0])
	return d
}

func (d *sentinelDeployment) start(args ...string) member {
	s := testservers.New(d.t, testservers.Redis, slices.Concat(args, []string{"--tcp-backlog", backlog}, d.tlsArgs)...)
	admin := redis.NewClient(&redis.Options{Addr: s.Addr, TLSConfig: d.tls, DialTimeout: time.Minute, ReadTimeout: time.Minute})
	d.t.Cleanup(func() { admin.Close() })
	return member{s, admin}
}

func (d *sentinelDeployment) sentinelAddrs() (addrs []string) {
	for _, s := range d.sentinels {
		addrs = append(addrs, s.Addr)
	}
	return addrs
}

// monitor tells a sentinel of the primary. It is very patient, so that a busy machine causes no failover.
func (d *sentinelDeployment) monitor(sentinel member) {
	host, port, _ := net.SplitHostPort(d.primary.Addr)
	d.do(sentinel, "sentinel", "monitor", masterName, host, port, 1)
	d.do(sentinel, "sentinel", "set", masterName, "down-after-milliseconds", time.Hour.Milliseconds())
}

// completeSentinels tells the other sentinels of the primary, and waits until all know each other and the replica.
func (d *sentinelDeployment) completeSentinels() {
	for _, s := range d.sentinels[1:] {
		d.monitor(s)
	}
	for _, s := range d.sentinels {
		d.awaitInfo(s, "slaves=1,sentinels=3")
	}
}

// loseHost makes the primary and the first sentinel vanish.
func (d *sentinelDeployment) loseHost() {
	var host sync.WaitGroup
	host.Go(func() { d.vanish(d.primary) })
	host.Go(func() { d.vanish(d.sentinels[0]) })
	host.Wait()
}

// promoteReplica lets the sentinels fail over, and waits until they have. Only the second sentinel takes the primary for
// dead, and the third votes for it. With two candidates, the election could need several rounds, and outlast any lock.
func (d *sentinelDeployment) promoteReplica() {
	d.do(d.sentinels[1], "sentinel", "set", masterName, "down-after-milliseconds", 2000)
	d.awaitInfo(d.replica, "role:master")
}

// vanish freezes a server and fills its queue of new connections. Linux then drops further connection requests, so dials
// hang as they do when a host is gone.
func (d *sentinelDeployment) vanish(s member) {
	err := s.Signal(syscall.SIGSTOP)
	if err != nil {
		d.t.Error(err)
	}
	var hasHung atomic.Bool
	var dials sync.WaitGroup
	for range 40 { // far more than the backlog
		dials.Go(func() {
			conn, err := net.DialTimeout("tcp", s.Addr, time.Second)
			if err == nil {
				d.t.Cleanup(func() { conn.Close() })
			} else if os.IsTimeout(err) {
				hasHung.Store(true)
			}
		})
	}
	dials.Wait()
	if !hasHung.Load() {
		d.t.Errorf("dials to the frozen server %s do not hang", s.Addr)
	}
}

func (d *sentinelDeployment) do(s member, command ...any) {
	d.t.Helper()
	err := s.admin.Do(d.t.Context(), command...).Err()
	if err != nil {
		d.t.Fatalf("%v: %v", command, err)
	}
}

// awaitInfo waits until the server's INFO contains text.
func (d *sentinelDeployment) awaitInfo(s member, text string) {
	d.t.Helper()
	await(d.t, s.Addr+" reports "+text, func() bool { return strings.Contains(s.admin.Info(d.t.Context()).Val(), text) })
}

// makeCertificate makes a self-signed certificate for 127.0.0.1, which all servers present and all clients trust.
func (d *sentinelDeployment) makeCertificate() {
	check := func(err error) {
		if err != nil {
			d.t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	check(err)
	template := &x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(time.Hour),
	}
	template.Subject.CommonName = "127.0.0.1"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(err)

	dir := d.t.TempDir()
	certificateFile, keyFile := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	certificatePEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	check(os.WriteFile(certificateFile, certificatePEM, 0o600))
	check(os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))

	d.tls = &tls.Config{RootCAs: x509.NewCertPool()}
	d.tls.RootCAs.AppendCertsFromPEM(certificatePEM)
	d.tlsArgs = []string{
		testservers.WithCertificate, certificateFile, "--tls-key-file", keyFile, "--tls-ca-cert-file", certificateFile,
		"--tls-replication", "yes", "--tls-auth-clients", "no",
	}
}
