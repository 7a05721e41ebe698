package tests

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyOnMachinesPreemption", F: TestBuggyOnMachinesPreemption},
	{Name: "TestBuggyOnMachinesSilence", F: TestBuggyOnMachinesSilence},
	{Name: "TestBuggyOnMachinesTick", F: TestBuggyOnMachinesTick},
	{Name: "TestBuggyOnMachinesUsers", F: TestBuggyOnMachinesUsers},
	{Name: "TestBuggySurvivors", F: TestBuggySurvivors},
}

// sellSeats lets two users buy from replicas behind a load balancer. No seat may be sold twice.
func sellSeats(t *testing.T, nextSeat func(p *sim.Process) (int64, error)) {
	replica := func(p *sim.Process) {
		server := &http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if seat, err := nextSeat(p); err == nil {
				w.Header().Set("Seat", fmt.Sprint(seat))
			}
		})}
		defer server.Close()
		go server.ListenAndServe()
		<-p.Context().Done()
	}
	buyer := func(p *sim.Process) {
		sold := p.Shared("sold", func() any { return new(sync.Map) }).(*sync.Map)
		client := http.Client{Timeout: 5 * time.Second}
		for range 3 {
			p.Sleep(time.Second)
			res, err := client.Post("http://shop:8080/", "", nil)
			if err != nil {
				continue
			}
			res.Body.Close()
			if seat := res.Header.Get("Seat"); seat != "" {
				p.Reached("a seat is sold")
				if _, twice := sold.LoadOrStore(seat, true); twice {
					p.Fatalf("seat %s was sold twice", seat)
				}
				return
			}
		}
	}
	simtest.Check(t, sim.Service().Durable(), replica,
		simtest.LoadBalancer("shop:8080"), simtest.Users(2, buyer), simtest.Sometimes("a seat is sold"))
}

func TestBuggyOnMachinesUsers(t *testing.T) {
	sellSeats(t, func(p *sim.Process) (int64, error) {
		rdb := simredis.Client(p, "A")
		last, _ := rdb.Get(p.Context(), "seats").Int64()
		return last + 1, rdb.Set(p.Context(), "seats", last+1, 0).Err()
	})
}

func TestBuggyOnMachinesPreemption(t *testing.T) {
	simtest.Check(t, sim.Service().Nodes(0, 0), func(p *sim.Process) {
		var q quota
		var taken atomic.Int32
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				if q.take() && taken.Add(1) > 1 {
					p.Fatalf("taken twice")
				}
			})
		}
		both.Wait()
	})
}

func TestBuggyOnMachinesTick(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		if header, signature := timestamp(), timestamp(); header != signature {
			p.Fatalf("the signature is for another time than the header")
		}
	})
}

// fetchSettings asks a host until it answers, although one connection may stay silent for good.
func fetchSettings(t *testing.T, timeout time.Duration) {
	space := sim.Service().Clients(1, 1).With("silence").Recovery(time.Minute)
	simtest.Check(t, space, func(p *sim.Process) {
		fetched := p.Shared("fetched", func() any { return new(atomic.Bool) }).(*atomic.Bool)
		p.Eventually("the settings are fetched", func() error {
			if !fetched.Load() {
				return errors.New("no answer")
			}
			return nil
		})
		client := http.Client{Timeout: timeout}
		for !fetched.Load() && p.Sleep(time.Second) == nil {
			request, _ := http.NewRequestWithContext(p.Context(), "GET", "http://settings/", nil)
			if res, err := client.Do(request); err == nil {
				res.Body.Close()
				fetched.Store(true)
			}
		}
	}, simtest.HTTPHost("settings", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	}))
}

func TestBuggyOnMachinesSilence(t *testing.T) { fetchSettings(t, 0) }

// vote needs the votes of a quorum among three clients, one of which may stay down.
func vote(t *testing.T, quorum int64) {
	space := sim.Service().Durable().Clients(3, 3).Survivors(2).Recovery(time.Minute)
	simtest.Check(t, space, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		p.Eventually("a quorum has voted", func() error {
			if votes := rdb.SCard(context.Background(), "votes").Val(); votes < quorum {
				return fmt.Errorf("%d votes", votes)
			}
			return nil
		})
		for p.Sleep(time.Second) == nil && rdb.SAdd(p.Context(), "votes", p.Name()).Err() != nil {
		}
	})
}

func TestBuggySurvivors(t *testing.T) { vote(t, 3) }
