package check_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/sim"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/simtest"
)

// leasesThrough takes a key with a universal client, and works for half of its TTL.
func leasesThrough(options redis.UniversalOptions, key func(*sim.Process) string) sim.Workload {
	const ttl = 10 * time.Second
	return func(p *sim.Process) {
		own := options
		own.Addrs = slices.Clone(options.Addrs)
		client := redis.NewUniversalClient(&own)
		defer client.Close()
		stop := time.Now().Add(ttl / 2)
		if client.SetNX(p.Context(), key(p), p.Name(), ttl).Val() && time.Until(stop) > 0 {
			stays(time.Until(stop))(p)
		}
	}
}

func commonKey(*sim.Process) string { return "lock" }

func TestClientsOfEachTopology(t *testing.T) {
	onMachines(t)
	for name, row := range map[string]struct {
		client  redis.UniversalOptions
		servers int
		option  sim.Option
	}{
		"sentinel": {redis.UniversalOptions{MasterName: "main", Addrs: []string{"A:26379", "watch:26379"}}, 1, simtest.Addresses("A", "watch")},
		"cluster":  {redis.UniversalOptions{Addrs: []string{"A:6379", "B:6379", "C:6379"}}, 3, simtest.RedisCluster()},
	} {
		t.Run(name, func(t *testing.T) {
			sp := sim.Service().Nodes(row.servers, row.servers)
			check(t, sp, 20, leasesThrough(row.client, commonKey), row.option).passes(t)
			check(t, sp, 0, leasesThrough(row.client, (*sim.Process).Name), row.option).fails(t, "two-holders")
		})
	}
}

func mustSucceed(p *sim.Process, err error) {
	if err != nil {
		p.Fatalf("%v", err)
	}
}

func twoCalmClients() sim.Space { return sim.Service().Calm().Clients(2, 2) }

func TestClusterOption(t *testing.T) {
	onMachines(t)
	readsTwo := func(p *sim.Process) {
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"A:6379"}})
		defer client.Close()
		mustSucceed(p, client.Eval(p.Context(), "return 1", []string{"a", "b"}).Err())
	}
	sp := twoCalmClients()
	check(t, sp, 0, readsTwo).fails(t, `simtest.RedisCluster\(\)`, "!bug is in")
	check(t, sp, 0, readsTwo, simtest.RedisCluster()).fails(t, "CROSSSLOT")
	check(t, sp, 0, readsTwo, simtest.RedisCluster("B")).fails(t, `no server "B"`)
	check(t, sp, 0, readsTwo, simtest.RedisCluster(), simtest.RedisCluster("A")).fails(t, "A is named twice")
}

func chargesOnce(p *sim.Process) http.Handler {
	charges := 0
	return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		charges++
		if charges > 1 {
			p.Fatalf("charged twice")
		}
	})
}

func postsUpTo(attempts int, url string) sim.Workload {
	return first(func(p *sim.Process) {
		p.Sleep(time.Second)
		client := http.Client{Timeout: 3 * time.Second}
		for range attempts {
			if response, err := client.Post(url, "", strings.NewReader("amount=1")); err == nil {
				response.Body.Close()
				return
			}
		}
	})
}

func TestHTTPSReachesHost(t *testing.T) {
	onMachines(t)
	for url, host := range map[string]string{
		"https://pay/charge":             "pay",
		"https://pay:8443/charge":        "pay:8443",
		"http://pay:443/charge":          "pay:443",
		"https://api.example.com/charge": "pay:443",
		"https://198.51.100.3/charge":    "pay",
	} {
		j := newJudge(t, postsUpTo(1, url), simtest.HTTPHost(host, chargesOnce), simtest.Addresses("pay", "api.example.com"))
		sc := sim.Generate(twoCalmClients().Hosts("pay"), 1)
		h := j.Try(sc, judge.How{}).History
		if !slices.ContainsFunc(h.Calls, func(c history.Call) bool { return c.Text == "POST /charge" && c.Reply == "200 OK" }) {
			t.Errorf("%s: the calls are %+v", url, h.Calls)
		}
		if hash := h.Hash(); j.Try(sc, judge.How{}).History.Hash() != hash {
			t.Errorf("%s: the run does not repeat", url)
		}
	}
	sp, host := sim.Service().Without("restart"), simtest.HTTPHost("pay", chargesOnce)
	check(t, sp, 20, postsUpTo(1, "https://pay/charge"), host).passes(t)
	check(t, sp, 0, postsUpTo(2, "https://pay/charge"), host).fails(t, "charged twice", `Cause: .*c1's POST at run_deployments_test.go`, `!\d bytes`)
}

func TestAdvertisedAddresses(t *testing.T) {
	onMachines(t)
	check(t, twoCalmClients(), 0, func(p *sim.Process) {
		owners := p.Shared("owners", func() any { return map[string]string{} }).(map[string]string)
		addrs, err := net.InterfaceAddrs()
		mustSucceed(p, err)
		hasPrivate := false
		for _, addr := range addrs[1:] {
			ip := addr.(*net.IPNet).IP
			if owner := owners[ip.String()]; owner != "" {
				p.Fatalf("%s has %v too", owner, ip)
			}
			owners[ip.String()], hasPrivate = p.Client(), hasPrivate || ip.IsPrivate()
			l, err := net.Listen("tcp", ip.String()+":7000")
			mustSucceed(p, err)
			c, err := net.Dial("tcp", ip.String()+":7000")
			mustSucceed(p, err)
			mustSucceed(p, errors.Join(c.Close(), l.Close()))
		}
		if !hasPrivate {
			p.Fatalf("none of %v is private", addrs)
		}
	}, simtest.AllowWarnings("no-evidence")).passes(t)
}

func TestRedisConnectionIsTCP(t *testing.T) {
	onMachines(t)
	check(t, twoCalmClients(), 0, func(p *sim.Process) {
		c, err := net.Dial("tcp", "A:6379")
		mustSucceed(p, err)
		defer c.Close()
		tcp := c.(*net.TCPConn)
		_, err = io.WriteString(c, "SET k v\r\n")
		mustSucceed(p, errors.Join(err, tcp.SetKeepAlive(true), tcp.CloseWrite(), c.SetDeadline(time.Now().Add(time.Minute))))
		if replies, err := io.ReadAll(c); string(replies) != "+OK\r\n" || err != nil {
			p.Fatalf("got %q, %v", replies, err)
		}
	}).passes(t)
}

func TestLimitIsNotBlamedOnCode(t *testing.T) {
	onMachines(t)
	check(t, twoCalmClients(), 0, func(p *sim.Process) {
		l, err := net.Listen("tcp", ":7000")
		mustSucceed(p, err)
		defer l.Close()
		_, err = l.(*net.TCPListener).File()
		mustSucceed(p, err)
	}).fails(t, "a limit of the simulator: c. asked for the File", "!bug is in")

	path := filepath.Join(t.TempDir(), "id")
	check(t, twoCalmClients(), 0, func(p *sim.Process) {
		mustSucceed(p, os.WriteFile(path, []byte(p.Client()), 0o600))
		p.Sleep(20 * time.Second)
		if id, _ := os.ReadFile(path); string(id) != p.Client() {
			p.Fatalf("the file says %s", id)
		}
	}).fails(t, `a limit of the simulator: .* used "id"`, "!bug is in")
}

func TestPlainClientAtTheSentinelsPortIsRefused(t *testing.T) {
	onMachines(t)
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:26379"})
		defer rdb.Close()
		rdb.Set(p.Context(), "k", 1, 0)
	}))
	report.fails(t, `c1 sends SET to A:26379, where a real sentinel`)
}
