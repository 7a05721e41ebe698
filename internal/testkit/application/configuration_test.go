package application

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

func hello(*sim.Process) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") })
}

func get(url string) string {
	response, err := (&http.Client{Timeout: time.Second}).Get(url)
	if err != nil {
		return "error"
	}
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func TestAddresses(t *testing.T) {
	var j journal
	ping := func(address string) string {
		return redis.NewClient(&redis.Options{Addr: address}).Ping(context.Background()).Val()
	}
	run(t, calm(), func(p *sim.Process) {
		if p.Client() != "c1" {
			return
		}
		ips, _ := net.LookupHost("infra.internal")
		j.add(p, ping("A:6379"), ping("localhost:6379"), ping("127.0.0.1:6379"), ping(":6379"), ping("Infra.Internal.:6380"),
			ping(ips[0]+":6380"), ping("cache:6379"), ping("10.0.0.7:7000"))
		j.add(p, get("http://infra.internal"), get("http://"+ips[0]), get("http://localhost:8080"), get("http://other:8080"))
		j.add(p, get("http://infra.internal:81"), get("http://localhost"), ping("cache:6380") == "")
	}, simtest.HTTPHost("api:8080", hello),
		simtest.Addresses("A", "localhost:6379", "infra.internal:6380", "cache", "10.0.0.7:7000"),
		simtest.Addresses("api:8080", "infra.internal:80"), simtest.Addresses("api", "localhost:8080", "other"))
	j.want(t, "c1 PONG PONG PONG PONG PONG PONG PONG PONG", "c1 hello hello hello hello", "c1 error error true")
}

func TestListenOnAlias(t *testing.T) {
	var j journal
	run(t, calm(), func(p *sim.Process) { j.add(p, get("http://api.internal:8080")) },
		simtest.Host("api", func(p *sim.Process) { http.ListenAndServe("api.internal:8080", hello(p)) }),
		simtest.Addresses("api", "api.internal"))
	j.want(t, "c1 hello", "c2 hello")
}

func TestWrongAddresses(t *testing.T) {
	for name, c := range map[string]struct {
		opts []sim.Option
		want string
	}{
		"url":     {[]sim.Option{simtest.Addresses("A", "redis://cache:6379")}, "must be a name"},
		"port":    {[]sim.Option{simtest.Addresses("A", "cache:65536")}, "must be a name"},
		"twice":   {[]sim.Option{simtest.Addresses("A", "cache:80"), simtest.Addresses("c1", "cache:80")}, "of both A and c1"},
		"machine": {[]sim.Option{simtest.Addresses("redis", "cache:80")}, `there is no machine "redis"`},
	} {
		t.Run(name, func(t *testing.T) {
			prints(t, func() {
				simtest.Check(t, sim.Service(), func(*sim.Process) { get("http://cache") }, c.opts...)
			}, "FAIL", c.want)
		})
	}
}

func TestDate(t *testing.T) {
	var j journal
	date := time.Date(2026, time.December, 24, 18, 0, 0, 5, time.FixedZone("", 3600))
	sc := sim.Generate(sim.Service().Calm().Clients(1, 1).Date(date), 1)
	sc.Clients[0].Start = 0
	run(t, sc, func(p *sim.Process) {
		ctx, rdb := p.Context(), redis.NewClient(&redis.Options{Addr: "A:6379"})
		rdb.SetArgs(ctx, "key", "", redis.SetArgs{ExpireAt: date.Add(time.Minute)})
		for _, now := range []time.Time{time.Now(), p.Clock().Now(), rdb.Time(ctx).Val()} {
			j.add(p, now.UTC().Format(time.DateTime))
		}
		j.add(p, rdb.TTL(ctx, "key").Val())
	})
	const want = "c1 2026-12-24 17:00:00"
	j.want(t, want, want, want, "c1 1m0s")
}

// leads lets the clients take turns, by asking a host.
func leads(p *sim.Process) {
	if get("http://api") == "hello" && p.Client() == "c1" {
		defer p.Critical("lead")()
		p.Sleep(time.Second)
	}
}

func TestWithoutRedis(t *testing.T) {
	for name, sp := range map[string]sim.Space{"unused": sim.Service(), "none": sim.Service().Nodes(0, 0)} {
		t.Run(name, func(t *testing.T) {
			prints(t, func() {
				simtest.Check(t, sp, leads, simtest.HTTPHost("api", hello), simtest.AllowWarnings("no-control", "no-margin"))
			},
				"PASS", "could not take the lock away", "!server-", "!a server that")
		})
		t.Run(name+"_fails", func(t *testing.T) {
			prints(t, func() {
				simtest.Check(t, sp, func(p *sim.Process) {
					defer p.Critical("all")()
					leads(p)
				}, simtest.HTTPHost("api", hello))
			}, "FAIL", "With: clients c1, c2; host api Broken")
		})
		t.Run(name+"_dials_nothing", func(t *testing.T) {
			prints(t, func() {
				simtest.Check(t, sp, func(p *sim.Process) {
					if p.Client() == "c1" {
						defer p.Critical("lead")()
						p.Sleep(time.Second)
					}
				})
			}, "FAIL", "nothing could have noticed a broken lock")
		})
	}
}

func TestLockNeedsServer(t *testing.T) {
	prints(t, func() { simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) { p.Lock() }) },
		"FAIL", `p.Lock\(\) needs a server`, "!panic")
}
