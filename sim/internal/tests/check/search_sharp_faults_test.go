package check_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// aimedOnly returns the failure that the aimed search finds, not shrunk.
func aimedOnly(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) result {
	t.Helper()
	s := search.New(newJudge(t, w, options...), space.Space(sp.Hosts(world.RulesOf(options...).Hosts...)), search.Config{})
	if o := searchtest.Aim(s); o != nil {
		return result{failed: true, text: report.Of(o, "here", advise.OfSearch(s).Explain(o))}
	}
	return result{}
}

// slowButAnswered fails if a request succeeds after most of its timeout. A longer delay makes it fail safely.
func slowButAnswered(p *sim.Process) {
	began := p.TrueTime()
	options := simredis.Options(p, "A")
	options.MaxRetries, options.ReadTimeout = -1, 3*time.Second
	rdb := redis.NewClient(options)
	defer rdb.Close()
	if rdb.Ping(p.Context()).Err() == nil && rdb.Incr(p.Context(), "k").Err() == nil && p.TrueTime()-began > 2900*time.Millisecond {
		p.Fatalf("slow")
	}
}

func TestLongestToleratedDelay(t *testing.T) {
	onMachines(t)
	aimedOnly(t, sim.Service().Nodes(0, 0).Without("pause"), func(p *sim.Process) {
		if began := p.TrueTime(); asks(p, "a", 0) && p.TrueTime()-began > 950*time.Millisecond {
			p.Fatalf("slow")
		}
	}, leaseHost).fails(t, `arrived 9\d\dms late`)
}

func TestCallsDifferByTheirCallers(t *testing.T) {
	onMachines(t)
	aimedOnly(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		if !asks(p, "token", 0) {
			return
		}
		if !asks(p, "token", 0) && p.Context().Err() == nil {
			p.Fatalf("the refresh failed")
		}
	}, leaseHost).fails(t, "the refresh failed")
}

func TestMessagesDifferByTheirCallers(t *testing.T) {
	onMachines(t)
	echo := simtest.Host("echo", func(p *sim.Process) {
		l, _ := net.Listen("tcp", ":7")
		context.AfterFunc(p.Context(), func() { l.Close() })
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go io.Copy(c, c)
		}
	})
	aimedOnly(t, sim.Service().Nodes(0, 0).Durable().Without("silence"), func(p *sim.Process) {
		c, err := net.Dial("tcp", "echo:7")
		if err != nil {
			return
		}
		defer c.Close()
		in := bufio.NewReader(c)
		exchange := func() bool {
			c.Write([]byte{1})
			_, err := in.ReadByte()
			return err == nil
		}
		for range 20 {
			if !exchange() {
				return
			}
		}
		if !exchange() && p.Context().Err() == nil {
			p.Fatalf("the commit was lost")
		}
	}, echo).fails(t, "the commit was lost")
}

// stamps fails if it reads the same millisecond twice in one program, or in two. Its period divides no round number.
func stamps(acrossPrograms bool) sim.Workload {
	return func(p *sim.Process) {
		earlier := p.Shared(p.Client(), func() any { return map[int64]bool{} }).(map[int64]bool)
		for own := map[int64]bool{}; p.Sleep(137*time.Millisecond) == nil; {
			now := time.Now().UnixMilli()
			if own[now] != acrossPrograms && earlier[now] {
				p.Fatalf("the same time again")
			}
			own[now], earlier[now] = true, true
		}
	}
}

func TestClockReturnsToAReading(t *testing.T) {
	onMachines(t)
	sp := sim.Service().Nodes(0, 0)
	aimedOnly(t, sp, stamps(false)).fails(t, "went back", "!crashed")
	aimedOnly(t, sp, stamps(true)).fails(t, "went back", "crashed")
	aimedOnly(t, sp.Without("step"), stamps(false)).hasNoFailedRun(t)
}

// A voter is a peer that promises its vote for 3 s.
type voter struct {
	forgets, onWallClock, countsFromReply bool
}

func (v voter) run(p *sim.Process) {
	const lasts = 3 * time.Second
	g := newGrantor(p, lasts)
	if g.onWallClock = v.onWallClock; v.forgets {
		g.until = time.Time{}
	}
	server := &http.Server{Addr: ":80", Handler: g}
	go server.ListenAndServe()
	defer server.Close()
	client := http.Client{Timeout: time.Second}
	for p.Sleep(time.Second+time.Duration(p.Rand("backoff", int64(lasts)))) == nil {
		began, votes := time.Now(), make(chan bool, 3)
		for _, name := range []string{"c1", "c2", "c3"} {
			go func() {
				reply, err := client.Post("http://"+name, "", nil)
				votes <- err == nil && reply.Body.Close() == nil && reply.StatusCode == http.StatusOK
			}()
		}
		counts := map[bool]int{}
		for counts[true] < 2 && counts[false] < 2 {
			counts[<-votes]++
		}
		if v.countsFromReply {
			began = time.Now()
		}
		if left := lasts - 100*time.Millisecond - time.Since(began); counts[true] == 2 && left > 0 {
			leave := p.Critical("leader")
			p.Sleep(left)
			leave()
		}
	}
}

func TestPromiseOfAVoter(t *testing.T) {
	testkit.Long(t)
	onMachines(t)
	sp := sim.Service().Nodes(0, 0).Clients(3, 3).TTL(3 * time.Second)
	aimedOnly(t, sp, voter{forgets: true}.run).fails(t, "^two-holders", `c\d crashed`)
	aimedOnly(t, sp, voter{onWallClock: true}.run).fails(t, "^two-holders", `the clock of c\d`)
	aimedOnly(t, sp, voter{countsFromReply: true}.run).fails(t, "^two-holders", "after the start of the last request")
}

func TestReleaseBeforeTheWorkHasStopped(t *testing.T) {
	onMachines(t)
	aimedOnly(t, sim.Service().Nodes(0, 0), under("export", leaseTTL, func(p *sim.Process, deadline time.Time) {
		defer p.Critical("export")()
		if p.Sleep(time.Until(deadline)) != nil {
			asks(p, "export", 0)
			time.Sleep(50 * time.Millisecond)
		}
	}), leaseHost).fails(t, "^two-holders", "shut down")
}

func TestResetCrossesNoPartition(t *testing.T) {
	onMachines(t)
	sc := service(scenario.Fault{Kind: fault.Reset, On: "c2", At: 2 * second})
	sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"c2"}, At: second, For: 9 * second}}
	var learned time.Duration
	newJudge(t, func(p *sim.Process) {
		if p.Client() == "c2" {
			l, _ := net.Listen("tcp", ":7")
			defer l.Close()
			<-p.Context().Done()
			return
		}
		p.Sleep(time.Millisecond)
		if c, err := net.Dial("tcp", "c2:7"); err == nil {
			c.Read(make([]byte, 1))
			learned = p.TrueTime()
		}
	}).Try(sc, judge.How{})
	if learned != 10*time.Second {
		t.Errorf("c1 learned of the reset at %v, and the partition ended at 10s", learned)
	}
}

func TestWriteAfterASection(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Clients[1].Start = 2 * second
	try := func(readsInside bool) *outcome.Outcome {
		return newJudge(t, func(p *sim.Process) {
			leave, data := p.Critical("export"), p.Resource("balance")
			if readsInside {
				data.Read(p.Context())
			}
			p.Sleep(1500 * time.Millisecond)
			leave()
			p.Sleep(time.Second)
			if !readsInside {
				data.Read(p.Context())
			}
			data.Write(p.Context())
		}).Try(sc, judge.How{})
	}
	if o := try(false); o.Failed() {
		t.Errorf("later work is blamed on the section: %s", report.Of(o, "", nil))
	}
	if broken := try(true).Verdict.Broken(); len(broken) == 0 || broken[0] != scenario.StaleWrite {
		t.Errorf("a write that rests on a read in the section violates %v", broken)
	}
}

func TestOnePercentIsEnough(t *testing.T) {
	thorough(t)
	work := lease{allowance: leaseTTL / 100}.work
	check(t, sim.Service(), 30, work).passes(t, "Margin: [01]m?s")
	check(t, sim.Service().Buffer(5*time.Millisecond), 0, work).fails(t, "stop the work at least [78][.0-9]*ms earlier")
}

func TestLateWriteBelongsToItsSection(t *testing.T) {
	onMachines(t)
	ledger := simtest.HTTPHost("ledger", func(p *sim.Process) http.Handler {
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_ = p.Resource("ledger").WriteFenced(context.WithoutCancel(r.Context()), uint64(1+p.TrueTime())) // it may be refused
		})
	})
	check(t, sim.Service().Nodes(0, 0), 0, under("export", leaseTTL, func(p *sim.Process, deadline time.Time) {
		defer p.Critical("export")()
		ctx, cancel := context.WithDeadline(p.Context(), deadline)
		defer cancel()
		request, _ := http.NewRequestWithContext(ctx, "POST", "http://ledger", nil)
		if reply, err := http.DefaultClient.Do(request); err == nil {
			reply.Body.Close()
		}
		<-ctx.Done()
	}), leaseHost, ledger).passes(t, `Margin: 90\dms`, "!not measured")
}

// versionedRow is a lock without a TTL: a rival takes the row over once it has seen the same version for a whole lease. With
// keepsFlag, the takeover keeps the flag "released", which a late release may have set since the rival's read.
func versionedRow(keepsFlag bool) sim.Workload {
	type row struct {
		version  string
		released bool
	}
	return func(p *sim.Process) {
		table := sim.Shared(p, "row", func() *row { return &row{released: true} })
		call := func(name string, f func() bool) bool {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 2*time.Second)
			defer cancel()
			ok, err := sim.Call(ctx, p, "A", name, func(time.Time) (bool, error) { return f(), nil })
			return ok && err == nil
		}
		seen, since := "", p.Clock().Now()
		for round := 0; p.Sleep(2*time.Second) == nil; round++ {
			var old row
			if !call("Get", func() bool { old = *table; return true }) {
				continue
			}
			if old.version != seen {
				seen, since = old.version, p.Clock().Now()
			}
			if !old.released && p.Clock().Since(since) < leaseTTL {
				continue
			}
			mine := fmt.Sprint(p.Name(), round, p.Rand("version", 1<<40))
			held, stop := clock.WithTimeout(p.Context(), p.Clock(), leaseTTL*9/10)
			isMine := call("Put", func() bool {
				if table.version != old.version {
					return false
				}
				*table = row{mine, keepsFlag && table.released && !old.released}
				return true
			})
			if isMine && held.Err() == nil {
				leave := p.Critical("job")
				clock.Sleep(held, p.Clock(), 3*time.Second)
				leave()
				call("Release", func() bool { table.released = table.released || table.version == mine; return true })
			}
			stop()
		}
	}
}

func TestLateRequestArrivesInsideARivalsAcquire(t *testing.T) {
	thorough(t)
	sp := sim.Service().TTL(leaseTTL)
	aimedOnly(t, sp, versionedRow(true)).fails(t, "two-holders", "Release.* late")
	aimedOnly(t, sp, versionedRow(false)).hasNoFailedRun(t)
}
