package check_test

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// keepsAsking must get replies again in the end.
func keepsAsking(newAsk func(*sim.Process) func() error) sim.Workload {
	return func(p *sim.Process) {
		last := p.Shared("last "+p.Client(), func() any { return new(time.Duration) }).(*time.Duration)
		p.Eventually("it gets replies", func() error {
			if p.TrueTime()-*last > 20*time.Second {
				return errors.New("none")
			}
			return nil
		})
		for ask := newAsk(p); p.Sleep(5*time.Second) == nil; {
			if ask() == nil {
				*last = p.TrueTime()
			}
		}
	}
}

func get(p *sim.Process, url string, timeout time.Duration) error {
	request, _ := http.NewRequestWithContext(p.Context(), http.MethodGet, url, nil)
	reply, err := (&http.Client{Timeout: timeout}).Do(request)
	if err != nil {
		return err
	}
	return reply.Body.Close()
}

func TestSilence(t *testing.T) {
	onMachines(t)
	redisWith := func(timeout time.Duration) sim.Workload {
		return keepsAsking(func(p *sim.Process) func() error {
			options := simredis.Options(p, "A")
			options.ReadTimeout = timeout
			rdb := redis.NewClient(options)
			return func() error { return rdb.Incr(p.Context(), "k").Err() }
		})
	}
	httpWith := func(timeout time.Duration) sim.Workload {
		return keepsAsking(func(p *sim.Process) func() error {
			return func() error { return get(p, "http://leases/x", timeout) }
		})
	}
	one := sim.Service().Clients(1, 1).With("restart").Without("shutdown").Recovery(time.Minute)
	const warning = `\[fails-in-silence\]`
	check(t, one, 0, redisWith(-1), simtest.AllowWarnings("fails-in-silence")).passes(t, warning)
	check(t, one.With("silence"), 0, redisWith(-1)).fails(t, `INCR at \S+ from \S+ went silent for good`,
		`Try: give the call "INCR.* a deadline: it has none`)
	check(t, one.With("silence"), 20, redisWith(time.Second)).passes(t, "!"+warning)
	check(t, one.With("silence").Without("silence"), 0, redisWith(-1)).passes(t)
	check(t, one.With("silence"), 0, httpWith(0), leaseHost).fails(t, `Try: give the call "GET.* a deadline`)
	check(t, one.With("silence"), 0, httpWith(0), leaseHost, simtest.Accept("get")).passes(t, `Accept\("get"\) occurred`)
	check(t, one.With("silence"), 20, httpWith(time.Second), leaseHost).passes(t)
}

// needsVotes makes progress whenever so many of three peers answer.
func needsVotes(needed int) sim.Workload {
	return func(p *sim.Process) {
		go http.ListenAndServe(":80", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		last := p.Shared("last", func() any { return new(time.Duration) }).(*time.Duration)
		p.Eventually("progress", func() error {
			if p.TrueTime()-*last > 30*time.Second {
				return errors.New("none")
			}
			return nil
		})
		for p.Sleep(10*time.Second) == nil {
			votes := 0
			for _, peer := range []string{"c1", "c2", "c3"} {
				if get(p, "http://"+peer, time.Second) == nil {
					votes++
				}
			}
			if votes >= needed {
				*last = p.TrueTime()
			}
		}
	}
}

func TestSurvivors(t *testing.T) {
	onMachines(t)
	three := inMemory().Clients(3, 3).With("restart").Recovery(time.Minute)
	const notTried = `a peer that crashes permanently .*\(Survivors\)`
	check(t, three, 0, needsVotes(3)).passes(t, notTried)
	aimedOnly(t, three.Survivors(2), needsVotes(3)).fails(t, `c\d crashed for good as a GET at \S+ from \S+ was sent to it`)
	check(t, three.Survivors(2), 30, needsVotes(2)).passes(t, "!"+notTried)
	check(t, three.Survivors(2).Without("death").Without("shutdown"), 10, needsVotes(3)).passes(t)
	for _, sp := range []sim.Space{three.Survivors(0), three.Survivors(4), sim.Tame().Survivors(1)} {
		if sp.Check() == nil {
			t.Error("a wrong number of survivors, or the wrong space, is no error")
		}
	}
}

func knownHang() { select {} }
func otherHang() { select {} }

// hangsAfterAnError fails its check too.
func hangsAfterAnError(hang func()) sim.Workload {
	return func(p *sim.Process) {
		hangs := false
		p.Eventually("it works", func() error {
			if hangs {
				return errors.New("it hangs")
			}
			return nil
		})
		if !asks(p, "x", 0) && p.Context().Err() == nil {
			hangs = true
			hang()
		}
	}
}

func TestAcceptHang(t *testing.T) {
	onMachines(t)
	sp := inMemory().Without("death").Without("shutdown")
	check(t, sp, 0, hangsAfterAnError(knownHang), leaseHost).fails(t, `simtest.Accept\("check_test.knownHang"\)`)
	known := simtest.Accept("knownHang")
	check(t, sp, 20, hangsAfterAnError(knownHang), leaseHost, known).passes(t, `Accept\("knownHang"\) occurred in \d+ runs`)
	check(t, sp, 0, hangsAfterAnError(otherHang), leaseHost, known).fails(t, "otherHang")
	check(t, sp, 0, hangsAfterAnError(knownHang), leaseHost, simtest.Accept("Hang")).fails(t)
	check(t, inMemory().With("shutdown").With("restart"), 20, func(*sim.Process) { knownHang() }, known).isRejected(t, "in every run")
	check(t, sp, 0, func(*sim.Process) {
		var both sync.WaitGroup
		both.Go(knownHang)
		both.Go(otherHang)
		both.Wait()
	}, known).fails(t, `simtest.Accept\("check_test.otherHang"\)`)
	check(t, sp, 0, func(p *sim.Process) {
		p.Eventually("knownHang", func() error { return nil }) // the option is about this check
		knownHang()
	}, known).fails(t)
}

func serve(p *sim.Process) { <-p.Context().Done() }

func TestAcceptHidesNoCheckBehindAUsualWait(t *testing.T) {
	onMachines(t)
	check(t, inMemory().Recovery(time.Minute), 0, func(p *sim.Process) {
		lost := !asks(p, p.Client(), 0)
		p.Eventually("nothing is lost", func() error {
			if lost {
				return errors.New("it is")
			}
			return nil
		})
		serve(p)
	}, leaseHost, simtest.Accept("serve")).fails(t, "nothing is lost")
}

func TestPassRepeatsAScenario(t *testing.T) {
	var runs atomic.Int64
	for differs, sleep := range map[bool]func() time.Duration{
		false: func() time.Duration { return time.Second },
		true:  func() time.Duration { return time.Duration(runs.Add(1)) },
	} {
		s := search.New(newJudge(t, func(p *sim.Process) { p.Sleep(sleep()) }), space.Space(inMemory()), search.Config{})
		if o := s.Seed(1); o != nil {
			t.Fatal(report.Of(o, "", nil))
		}
		s.Repeat()
		says(t, fmt.Sprint(s.Coverage.Warnings(), "."), map[bool]string{false: "!"}[differs]+"Two runs of one scenario differed")
	}
}
