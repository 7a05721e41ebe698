// Package testservers starts real Redis, Valkey, PostgreSQL and MariaDB servers for tests and
// measurements. Each has a free local port and keeps its data in a temporary folder.
package testservers

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit"
)

// A Kind is a server program.
type Kind string

// The names of the kinds, which DRIFTLOCK_REQUIRE also uses.
const (
	Redis       Kind = "redis"               // redis-server on the PATH
	NewerRedis  Kind = "newer-redis-server"  // redis-server in the folder DRIFTLOCK_NEWER
	NewerValkey Kind = "newer-valkey-server" // valkey-server in that folder
	OlderRedis  Kind = "older-redis-server"  // redis-server in the folder DRIFTLOCK_OLDER
	Postgres    Kind = "postgres"
	MariaDB     Kind = "mariadb"
)

// DRIFTLOCK_REQUIRE can also name what a test needs of the kernel.
const (
	Loopback Kind = "loopback" // a socket can be bound to the loopback device, which has IPv6
	Mount    Kind = "mount"    // this user can mount a tmpfs in a namespace of its own
)

// AsSentinel is the argument with which Redis or Valkey starts as a sentinel.
const AsSentinel = "--sentinel"

// WithConfigFile, as the only argument, gives Redis or Valkey its stock settings and a file to which CONFIG REWRITE can
// save others.
const WithConfigFile = "with a config file"

// WithCertificate is the argument that names the certificate of Redis or Valkey. The server's port then speaks only TLS.
const WithCertificate = "--tls-cert-file"

// A Server is a server that Start has started. Only one goroutine may use it at a time.
type Server struct {
	Kind   Kind
	Addr   string // host and port
	dir    string
	args   []string
	env    []string       // added to the environment
	cmd    *exec.Cmd      // nil while it does not run
	reader sync.WaitGroup // reads the server's output
}

// ErrMissing means that the server program is not installed.
var ErrMissing = errors.New("not installed")

// Shared has one server of each kind for all tests of a package. A server starts when a test
// first asks for it. The zero Shared is ready to use. Call Stop in TestMain.
type Shared struct {
	mu      sync.Mutex
	servers map[Kind]*Server
	errs    map[Kind]error
}

// Server returns the shared server of a kind. If the program is missing, it skips the test, or
// fails it if DRIFTLOCK_REQUIRE lists the kind.
func (s *Shared) Server(t testing.TB, k Kind) *Server {
	t.Helper()
	server, err := s.server(k)
	Need(t, k, err)
	return server
}

func (s *Shared) server(k Kind) (*Server, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.servers == nil {
		s.servers, s.errs = map[Kind]*Server{}, map[Kind]error{}
	}
	if s.servers[k] == nil && s.errs[k] == nil {
		s.servers[k], s.errs[k] = Start(k)
	}
	return s.servers[k], s.errs[k]
}

// Stop stops all servers.
func (s *Shared) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, server := range s.servers {
		if server != nil {
			server.Stop()
		}
	}
	s.servers = nil
}

// New starts a server for one test, with Start, and stops it when the test ends. If the program
// is missing, it skips the test, or fails it if DRIFTLOCK_REQUIRE lists the kind.
func New(t testing.TB, k Kind, args ...string) *Server {
	t.Helper()
	server, err := Start(k, args...)
	Need(t, k, err)
	t.Cleanup(server.Stop)
	return server
}

// Need ends the test if err is not nil. It skips the test if err is ErrMissing and
// DRIFTLOCK_REQUIRE doesn't list k, and otherwise fails it. K may also name another program,
// such as a browser.
func Need(t testing.TB, k Kind, err error) {
	t.Helper()
	switch {
	case errors.Is(err, ErrMissing) && !slices.Contains(strings.Split(os.Getenv("DRIFTLOCK_REQUIRE"), ","), string(k)):
		t.Log(err)
		testkit.Skip(t, "tests that need "+string(k))
	case err != nil:
		t.Fatal(err)
	}
}

// NeedAvailable is Need for the result of a probe, such as simpg.Available: any error means that this computer lacks k.
func NeedAvailable(t testing.TB, k Kind, probeErr error) {
	t.Helper()
	if probeErr != nil {
		Need(t, k, errors.Join(ErrMissing, probeErr))
	}
}

// Start starts a server and waits until it is ready. Args are added to its usual arguments.
// Redis and Valkey write nothing to disk unless args say so. If the program is missing, the
// error is ErrMissing.
func Start(k Kind, args ...string) (*Server, error) { return start(k, args, nil) }

func start(k Kind, args, env []string) (*Server, error) {
	dir, err := os.MkdirTemp("", "driftlock-"+string(k)+"-")
	if err != nil {
		return nil, err
	}
	s := &Server{Kind: k, dir: dir, args: args, env: env}
	if err = s.prepare(); err == nil {
		err = s.Run()
	}
	if err != nil {
		s.Stop()
		return nil, fmt.Errorf("%s: %w", k, err)
	}
	return s, nil
}

// prepare creates what the server needs in its folder before the first start.
func (s *Server) prepare() error {
	switch s.Kind {
	case Postgres:
		return s.preparePostgres()
	case MariaDB:
		return s.prepareMariaDB()
	}
	return nil
}

// command returns the command that starts the server, and the text that it prints when it is
// ready.
func (s *Server) command(port string) (cmd *exec.Cmd, ready string, err error) {
	switch s.Kind {
	case Postgres:
		return s.postgres(port)
	case MariaDB:
		return s.mariadb(port)
	}
	path, err := s.Kind.redis()
	if err != nil {
		return nil, "", err
	}
	if slices.Contains(s.args, AsSentinel) {
		config := filepath.Join(s.dir, "sentinel.conf") // a sentinel keeps its state there
		cmd = exec.Command(path, config, "--port", port, "--bind", "127.0.0.1", "--dir", s.dir)
		return cmd, "Sentinel ID is", os.WriteFile(config, nil, 0o600)
	}
	if slices.Contains(s.args, WithConfigFile) {
		config, err := os.OpenFile(filepath.Join(s.dir, "redis.conf"), os.O_CREATE, 0o600)
		if err != nil {
			return nil, "", err
		}
		cmd = exec.Command(path, config.Name(), "--port", port, "--bind", "127.0.0.1", "--dir", s.dir)
		return cmd, "Ready to accept connections", config.Close()
	}
	return exec.Command(path, "--port", port, "--bind", "127.0.0.1", "--dir", s.dir, "--save", "", "--appendonly", "no"), "Ready to accept connections", nil
}

// Run starts the server again after Kill or ShutDown, on the same port. The first time, it picks a free
// port. It tries again if another program takes that port first.
func (s *Server) Run() error {
	var err error
	for range 10 {
		addr := s.Addr
		if addr == "" {
			if addr, err = freeAddr(); err != nil {
				return err
			}
		}
		if err = s.run(addr); err == nil || errors.Is(err, ErrMissing) {
			return err
		}
	}
	return err
}

func (s *Server) run(addr string) error {
	_, port, _ := net.SplitHostPort(addr)
	cmd, ready, err := s.command(port)
	if err != nil {
		return err
	}
	if !slices.Contains(s.args, WithConfigFile) {
		cmd.Args = append(cmd.Args, s.args...)
	}
	if slices.Contains(s.args, WithCertificate) {
		cmd.Args = append(cmd.Args, "--port", "0", "--tls-port", port)
	}
	cmd.Env = append(cmd.Environ(), s.env...)
	output, out, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = out, out
	err = testkit.StartChild(cmd)
	out.Close()
	if err != nil {
		output.Close()
		return err
	}
	lines, last := bufio.NewScanner(output), []string{}
	for lines.Scan() {
		if last = append(last, lines.Text()); len(last) > 10 {
			last = last[1:]
		}
		if strings.Contains(lines.Text(), ready) {
			s.reader.Go(func() { // until the server ends; it would block if nobody read its output
				defer output.Close()
				for lines.Scan() {
				}
			})
			s.cmd, s.Addr = cmd, addr
			return nil
		}
	}
	output.Close()
	return fmt.Errorf("does not start: %v\n%s", cmd.Wait(), strings.Join(last, "\n"))
}

// Running reports whether the server has been started and not stopped since.
func (s *Server) Running() bool { return s.cmd != nil }

// Signal sends a signal to the server's process.
func (s *Server) Signal(sig os.Signal) error { return s.cmd.Process.Signal(sig) }

// Kill ends the server as a crash would. Run can start it again with the same data.
func (s *Server) Kill() { s.end(killSignal(s.Kind)) }

// ShutDown ends PostgreSQL or Redis in good order. Run can start it again with the same data.
func (s *Server) ShutDown() { s.end(os.Interrupt) }

// Stop ends the server and deletes its data.
func (s *Server) Stop() {
	s.Kill()
	s.emptyAsOwner()
	os.RemoveAll(s.dir)
}

// end sends a signal and waits until the process has ended. After ten seconds it kills the
// process.
func (s *Server) end(sig os.Signal) {
	if s.cmd == nil {
		return
	}
	s.cmd.Process.Signal(sig)
	hard := time.AfterFunc(10*time.Second, func() { s.cmd.Process.Kill() })
	s.cmd.Wait()
	hard.Stop()
	s.reader.Wait()
	s.cmd = nil
}

// freeAddr returns a free local address. Its port is below those that systems use for outgoing
// connections, so that a server that was killed can have it again.
func freeAddr() (string, error) {
	for range 100 {
		addr := fmt.Sprintf("127.0.0.1:%d", 10_000+rand.IntN(20_000))
		if l, err := net.Listen("tcp", addr); err == nil {
			return addr, l.Close()
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0") // all of these ports may be forbidden
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// program returns the path of a program, which is on the PATH or in one of the given folders.
func program(name string, places ...string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	for _, place := range places {
		found, _ := filepath.Glob(filepath.Join(place, name))
		if len(found) > 0 {
			return found[len(found)-1], nil // the newest
		}
	}
	return "", fmt.Errorf("%w: no %s on the PATH", ErrMissing, name)
}

// redis returns the path of a Redis or Valkey server.
func (k Kind) redis() (string, error) {
	age, name, ok := strings.Cut(string(k), "-")
	if !ok {
		return program("redis-server")
	}
	variable := "DRIFTLOCK_" + strings.ToUpper(age)
	dir := os.Getenv(variable)
	path := filepath.Join(dir, name)
	if dir == "" || exec.Command(path, "--version").Run() != nil {
		return "", fmt.Errorf("%w: %s=%q has no %s that runs", ErrMissing, variable, dir, name)
	}
	return path, nil
}

// do runs a command and waits until it ends.
func do(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", filepath.Base(cmd.Path), err, out)
	}
	return nil
}
