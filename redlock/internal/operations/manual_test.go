package operations

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"

	"github.com/redis/go-redis/v9"
)

var bashBlock = regexp.MustCompile("(?s)```bash\n(.*?)```")

// blocks returns the blocks of commands under a heading of the manual. There must be n of them.
func blocks(t *testing.T, heading string, n int) (commands []string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/reference/operations.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n### "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, match := range bashBlock.FindAllStringSubmatch(section, -1) {
		commands = append(commands, match[1])
	}
	if len(commands) != n {
		t.Fatalf("the manual has %d blocks of commands under %q, and this test knows %d", len(commands), heading, n)
	}
	return commands
}

// A terminal is where an operator pastes commands.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

// newTerminal returns a terminal whose folder has a copy of raise-tokens.sh.
func newTerminal(t *testing.T) *terminal {
	testkit.Slow(t)
	testkit.Unix(t)
	_, err := exec.LookPath("redis-cli")
	testservers.NeedAvailable(t, testservers.Redis, err)
	term := &terminal{t: t, dir: t.TempDir()}
	script, err := os.ReadFile("../../raise-tokens.sh")
	must(t, err)
	term.save("raise-tokens.sh", string(script))
	return term
}

func (term *terminal) save(name, text string) {
	must(term.t, os.WriteFile(filepath.Join(term.dir, name), []byte(text), 0o600))
}

func (term *terminal) export(name, value string) { term.env = append(term.env, name+"="+value) }

func (term *terminal) exportServers(servers []*server) {
	var urls []string
	for _, s := range servers {
		urls = append(urls, "redis://"+s.Addr+s.path)
	}
	term.export("SERVERS", strings.Join(urls, " "))
}

func (term *terminal) try(commands string) (output string, err error) {
	cmd := exec.Command("bash", "-c", commands)
	cmd.Dir, cmd.Env = term.dir, append(os.Environ(), term.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (term *terminal) paste(commands string) {
	term.t.Helper()
	output, err := term.try(commands)
	if err != nil {
		term.t.Fatalf("%s: %v\n%s", commands, err, output)
	}
}

// A server is a real Redis.
type server struct {
	*testservers.Server
	path    string       // of its URL, which names the database
	vacancy net.Listener // keeps the address of a lost server
}

// startServers starts servers that keep their keys when their process ends.
func startServers(t *testing.T, n int, args ...string) (servers []*server) {
	args = append(args, "--appendonly", "yes", "--appendfsync", "no")
	for range n {
		servers = append(servers, &server{Server: testservers.New(t, testservers.Redis, args...)})
	}
	return servers
}

// connect returns a client for the address that the server has now.
func (s *server) connect(t *testing.T) *redis.Client {
	options, err := redis.ParseURL("redis://" + s.Addr + s.path)
	must(t, err)
	options.ReadTimeout = patience
	client := redis.NewClient(options)
	t.Cleanup(func() { client.Close() })
	return client
}

// lose ends a server for good. Its address then drops each connection, so that no server of another test can take it.
func (s *server) lose(t *testing.T) {
	s.Kill()
	vacancy, err := net.Listen("tcp", s.Addr)
	must(t, err)
	t.Cleanup(func() { vacancy.Close() })
	s.vacancy = vacancy
	go func() {
		for {
			conn, err := vacancy.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
}

// takeOver restarts a new server at the address of a lost one.
func (s *server) takeOver(t *testing.T, lost *server) {
	s.ShutDown()
	s.Addr = lost.Addr
	lost.vacancy.Close()
	must(t, s.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
