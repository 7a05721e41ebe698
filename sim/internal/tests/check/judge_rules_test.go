package check_test

import (
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// effects has a function for each behavior that is special to sim.Service or to sweeps. It reports whether that occurs.
var effects = map[string]func(t *testing.T) bool{
	"recovery": func(t *testing.T) bool {
		never := func(p *sim.Process) { p.Eventually("never", func() error { return io.EOF }) }
		return violates(newJudge(t, never).Try(service(), judge.How{}), scenario.NoRecovery)
	},
	"findings": func(t *testing.T) bool {
		sc := service()
		sc.Service.FailsOn = string(rules.StuckAction)
		return newJudge(t, func(p *sim.Process) {
			simtest.Repeat(p, map[string]func(){"wait": func() { <-p.Context().Done() }})
		}).Try(sc, judge.How{}).Failed()
	},
	"only-code": func(t *testing.T) bool {
		return !strings.Contains(story.Setup(new(history.History), service(), invariants.Verdict{}), "drift factor") // which only steps would use
	},
	"bare-lock": func(t *testing.T) bool {
		sc := scenario.Plain(2, 1)
		sc.Sweep = true
		return !newJudge(t, func(p *sim.Process) { p.Eventually("never", func() error { return io.EOF }) }).Try(sc, judge.How{}).Failed()
	},
	"full-search": func(t *testing.T) bool { // package simtest tests its budget
		return search.New(newJudge(t, count), space.Space(sim.Service()), search.Config{}).IsService()
	},
	"late-rivals": func(t *testing.T) bool {
		return aims(t, sim.Service(), func(sc scenario.Scenario) bool { return sc.Clients[1].Start > 0 && len(sc.Aimed) > 0 })
	},
	"pause-before-any-command": func(t *testing.T) bool {
		return aims(t, sim.Service().Without("message"), func(sc scenario.Scenario) bool {
			return len(sc.Aimed) > 0 && sc.Aimed[0].Kind == scenario.PauseBefore
		})
	},
	"pause-at-any-reply": func(t *testing.T) (moved bool) {
		j := newJudge(t, count)
		j = watched(j, func(sc scenario.Scenario) { moved = moved || len(sc.Aimed) > 0 })
		j.Rule(service(scenario.Fault{Kind: fault.Pause, On: "c1", At: 9 * second, For: second}), judge.OwnFaults, judge.How{})
		return moved
	},
	"pause-after-arrival": func(t *testing.T) (answered bool) {
		sc := service()
		sc.Aimed = []scenario.Aimed{{Kind: scenario.PauseBeforeReply, On: "c1", Call: "INCR", For: 30 * second}}
		newJudge(t, first(func(p *sim.Process) {
			once := simredis.Options(p, "A")
			once.MaxRetries = -1 // versions of go-redis differ in how they retry
			rdb := redis.NewClient(once)
			defer rdb.Close()
			answered = rdb.Incr(p.Context(), "k").Err() == nil
		})).Try(sc, judge.How{})
		return answered
	},
	"earlier-pause": func(t *testing.T) bool {
		sc := service(scenario.Fault{Kind: fault.Pause, On: "c1", At: second, For: second})
		return !newJudge(t, func(p *sim.Process) {
			p.Sleep(3 * time.Second)
			stays(time.Second)(p)
		}).Try(sc, judge.How{}).Failed()
	},
	"tolerated-delays": func(t *testing.T) bool { return aimedOnly(t, sim.Service().Without("pause"), slowButAnswered).failed },
	"lease-edge":       func(t *testing.T) bool { return check(t, sim.Service(), 0, lease{writes: true}.work).failed },
	"renewed-keys": func(t *testing.T) bool {
		return aimsWith(t, sim.Service(), func(p *sim.Process) {
			for rdb := simredis.Client(p, "A"); p.Sleep(5*time.Second) == nil; {
				rdb.Set(p.Context(), "alive:"+p.Client(), 1, 5*time.Minute)
			}
		}, func(sc scenario.Scenario) bool { return len(sc.Network.Cuts) > 0 && sc.Network.Cuts[0].For > 5*minute })
	},
	"aimed-clocks": func(t *testing.T) bool {
		return aims(t, sim.Service().Skew(time.Hour), func(sc scenario.Scenario) bool {
			return len(sc.Aimed) > 0 && sc.Clients[0].Clock.Offset-sc.Clients[1].Clock.Offset == 60*minute
		})
	},
	"slow-recovery": func(t *testing.T) bool {
		return search.New(newJudge(t, readyAfter(20*time.Minute)), space.Space(sim.Service()), search.Config{}).Seed(1) == nil
	},
	"negative-control": func(t *testing.T) bool { return search.HasControl(newJudge(t, count), new(service())) },
	"must-work": func(t *testing.T) bool {
		j := newJudge(t, func(p *sim.Process) { simredis.Client(p, "A").Eval(p.Context(), "return redis.cal()", nil) })
		e := j.Test().Evidence(j.Try(service(), judge.How{}))
		return e.Inconclusive(coverage.CodeIsCorrect) != nil
	},
	"unique-values": func(t *testing.T) bool {
		const release = `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`
		sc := service()
		sc.Clients[1].Start = 11 * second
		return violates(newJudge(t, func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			rdb.SetNX(p.Context(), "lock", "same", 10*time.Second)
			p.Sleep(12 * time.Second)
			rdb.Eval(p.Context(), release, []string{"lock"}, "same")
		}, simtest.LockKeys("lock")).Try(sc, judge.How{}), scenario.WrongOwner)
	},
	"overrun": func(t *testing.T) bool {
		sc := scenario.Plain(2, 1)
		sc.Sweep = true
		return violates(newJudge(t, first(func(p *sim.Process) {
			p.Lock().Acquire(p.Context(), "k", time.Second)
			p.Sleep(2 * time.Second)
			p.Resource("stock").Write(p.Context())
		})).Try(sc, judge.How{}), scenario.TrustedTooLong)
	},
}

var effectsOnMachines = map[string]func(t *testing.T) bool{
	"separate-programs": func(t *testing.T) (seesOffset bool) {
		sc := service()
		sc.Clients[1].Start, sc.Clients[1].Clock.Offset = second, minute
		newJudge(t, func(p *sim.Process) {
			seesOffset = time.Since(p.Shared("first", func() any { return time.Now() }).(time.Time)) > time.Minute
		}).Try(sc, judge.How{})
		return seesOffset
	},
	"sigterm": func(t *testing.T) (got bool) {
		newJudge(t, first(func(p *sim.Process) {
			signals := make(chan os.Signal, 1)
			signal.Notify(signals, syscall.SIGTERM)
			<-p.Context().Done()
			time.Sleep(time.Millisecond)
			got = len(signals) > 0
		})).Try(service(), judge.How{})
		return got
	},
	"handler-panics": func(t *testing.T) bool {
		return newJudge(t, first(func(*sim.Process) {
			near, far := net.Pipe()
			go http.Serve(&oneConn{conn: far}, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("bug") }))
			io.WriteString(near, "GET / HTTP/1.0\r\n\r\n")
			io.Copy(io.Discard, near)
		})).Try(service(), judge.How{}).Kind == outcome.Panicked
	},
}

func TestEffectsOfModes(t *testing.T) {
	machines.Thorough(t)
	all := maps.Clone(effects)
	maps.Copy(all, effectsOnMachines)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			if effectsOnMachines[name] != nil {
				machines.Need(t)
			}
			if !all[name](t) {
				t.Error("the mode lacks this effect")
			}
		})
	}
}

func count(p *sim.Process) { simredis.Client(p, "A").Incr(p.Context(), "k") }

// aims reports whether the aimed search of a workload with one command tries such a scenario.
func aims(t *testing.T, sp sim.Space, is func(scenario.Scenario) bool) bool {
	return aimsWith(t, sp, count, is)
}

func aimsWith(t *testing.T, sp sim.Space, w sim.Workload, is func(scenario.Scenario) bool) (tried bool) {
	j := newJudge(t, w)
	j = watched(j, func(sc scenario.Scenario) { tried = tried || is(sc) })
	searchtest.AimWhile(search.New(j, space.Space(sp), search.Config{}), func() bool { return !tried })
	return tried
}

// A oneConn is a listener with a single connection.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l *oneConn) Close() error { return nil }

func (l *oneConn) Addr() net.Addr { return &net.TCPAddr{} }

func (l *oneConn) Accept() (net.Conn, error) {
	conn := l.conn
	if l.conn = nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}
