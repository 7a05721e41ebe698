package properties

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A load is a number of processes that want the key "k" again and again.
type load struct {
	Servers   int
	Near      int             // processes with a round trip of 0.2 to 0.4 ms
	Base      time.Duration   // how much longer the round trips of all processes are
	Distances []time.Duration // how much longer the round trip of each further process is
	Job       time.Duration   // how long each process holds the key
	Rest      time.Duration   // of a near process after each job
	Staggered bool            // each near process starts when the one before it is done, so that none has to wait
	Retry     retry
	Fencing   bool
	Seed      uint64
	Length    time.Duration
}

// A retry names the retry policy of all processes. The zero value is the default policy.
type retry string

const (
	withinASecond retry = "0.5 s to 1 s"
	afterSeconds  retry = "2 s to 3 s"
	longBackoff   retry = "backoff to 30 s"
)

var retryOptions = map[retry]redlock.Option{
	withinASecond: redlock.WithRetry(redlock.Between(500*ms, time.Second)),
	afterSeconds:  redlock.WithRetry(redlock.Between(2*time.Second, 3*time.Second)),
	longBackoff:   redlock.WithRetry(redlock.Backoff(100*ms, 30*time.Second)),
}

// A yield is what the processes of a load have got.
type yield struct {
	jobs        int           // of all processes
	distantWait time.Duration // the longest call of a distant process, even if the end of the load has cut it short
}

const nearRoundTrip = 4 * ms / 10 // at most

// jobTakes returns about how long a near process takes to acquire the key, do a job and release the key.
func (l load) jobTakes() time.Duration { return l.Job + 2*l.Base + 7*nearRoundTrip/4 }

func (l load) scenario() sim.Scenario {
	sc := scenario.Plain(l.Near+len(l.Distances), l.Servers)
	sc.Seed, sc.Until = l.Seed, clock.Duration(l.Length+5*time.Second)
	sc.Lock.Retry, sc.Lock.NodeTimeout = scenario.Retry{Default: true}, clock.Duration(nodeTimeout)
	oneWay := func(distance time.Duration) network.Path {
		distance += l.Base
		least, most := nearRoundTrip/4+distance/2, nearRoundTrip/2+distance/2
		return network.Path{Delay: network.Delay{Law: network.Uniform, Min: clock.Duration(least), Max: clock.Duration(most)}}
	}
	sc.Network = network.Config{Request: oneWay(0), Reply: oneWay(0), Paths: map[string]network.Path{}}
	for i, distance := range l.Distances {
		distant := sc.Clients[l.Near+i].Name
		for _, server := range serversOf(sc) {
			sc.Network.Paths[distant+">"+server] = oneWay(distance)
			sc.Network.Paths[server+">"+distant] = oneWay(distance)
		}
	}
	return sc
}

// placeOf returns the index of a process's client. The distant ones are the last.
func placeOf(p *sim.Process) int {
	clients, _ := p.Scenario().Machines()
	return slices.Index(clients, p.Client())
}

// run runs the load. It fails the test if an invariant is violated, such as mutual exclusion.
func (l load) run(t rapidOrTest, options ...redlock.Option) (y yield) {
	options = append(slices.Clone(options), retryOptions[l.Retry])
	if l.Fencing {
		options = append(options, redlock.WithFencing())
	}
	runOrFail(t, l.scenario(), func(p *sim.Process) {
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), l.Length)
		defer cancel()
		lock, place := p.Lock(options...), placeOf(p)
		isDistant := place >= l.Near
		if isDistant {
			p.Sleep(l.Job / 2) // the key is busy by then
		} else if l.Staggered {
			p.Sleep(time.Duration(place) * l.jobTakes())
		}
		for ctx.Err() == nil {
			asked := p.TrueTime()
			token, err := lock.Acquire(ctx, "k", time.Minute)
			if isDistant {
				y.distantWait = max(y.distantWait, p.TrueTime()-asked)
			}
			if err != nil {
				continue
			}
			y.jobs++
			clock.Sleep(ctx, p.Clock(), l.Job)
			lock.Release(ctx, "k", token)
			if !isDistant && l.Rest > 0 {
				clock.Sleep(ctx, p.Clock(), l.Rest)
			}
		}
	})
	return y
}

// runOrFail runs a scenario once and outside of a bubble, which is the quickest way. The workload can start no goroutines.
func runOrFail(t rapidOrTest, sc sim.Scenario, work sim.Workload) {
	verdict, err := sim.Test(sc, sim.Do(work))
	if err != nil || !verdict.OK() {
		t.Fatalf("%v; the run's error: %v", verdict.Err(), err)
	}
}

// rapidOrTest is a *rapid.T or a *testing.T.
type rapidOrTest interface{ Fatalf(string, ...any) }
