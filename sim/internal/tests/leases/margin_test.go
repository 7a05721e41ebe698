package leases

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

var perPlace = flag.Int("programs", defaultPrograms(), "how many programs to draw for each place of keeping")

func defaultPrograms() int {
	if testkit.IsLong() {
		return 500 / len(places)
	}
	return 1
}

// tolerance is how far a margin may be off.
const tolerance = 3 * time.Millisecond

// A program holds some leases.
type program struct {
	Leases    []lease
	Traffic   time.Duration // how often another goroutine sends; 0: never
	Transacts bool          // in a table
	Drift     clock.Drift
	SetsTTL   bool
	Form      form

	MeetsRefuter bool // the refuter tries to find a lower margin
}

// A place is where leases are kept.
type place struct {
	name    string
	space   sim.Space
	dial    func(*sim.Process, program) keeper
	options func(*testing.T) []sim.Option
	waits   time.Duration // how long a grant blocks although the lease is free
}

func (at place) optionsFor(t *testing.T) []sim.Option {
	if at.options == nil {
		return nil
	}
	return at.options(t)
}

var places = []place{
	{
		name: "key", space: sim.Service(), waits: blockingRead,
		dial: func(p *sim.Process, _ program) keeper { return dialRedis(p, false) },
	},
	{
		name: "sorted set", space: sim.Service(), waits: blockingRead,
		dial: func(p *sim.Process, _ program) keeper { return dialRedis(p, true) },
	},
	{
		name: "host", space: sim.Service().Nodes(0, 0),
		dial:    func(*sim.Process, program) keeper { return overHTTP{"leases"} },
		options: func(*testing.T) []sim.Option { return []sim.Option{simtest.HTTPHost("leases", newGrantor)} },
	},
	{
		name: "peers", space: sim.Service().Nodes(0, 0).Clients(3, 3),
		dial: func(p *sim.Process, _ program) keeper { return amongPeers(p) },
	},
	{
		name: "table", space: sim.Service().Nodes(0, 0),
		dial: func(p *sim.Process, pr program) keeper { return dialTable(p, pr.Transacts) },
		options: func(t *testing.T) []sim.Option {
			if err := simpg.Available(); err != nil {
				testservers.Need(t, testservers.Postgres, fmt.Errorf("%w: %w", testservers.ErrMissing, err))
			}
			return []sim.Option{simpg.Host(t, "db", simpg.SQL(schema))}
		},
	},
}

func placeNamed(name string) place {
	return places[slices.IndexFunc(places, func(at place) bool { return at.name == name })]
}

func milliseconds(t *rapid.T, label string, low, high int) time.Duration {
	return time.Duration(rapid.IntRange(low, high).Draw(t, label)) * time.Millisecond
}

// drawLease draws one that is safe by arithmetic, or lacks up to a tenth of a second.
func drawLease(t *rapid.T, name string, drift clock.Drift) lease {
	allowance := func(ttl time.Duration, label string) time.Duration {
		return 2*ttl/1e6*time.Duration(drift/clock.PPM) + milliseconds(t, label, -100, 600)
	}
	l := lease{
		Name:   name,
		TTL:    rapid.SampledFrom([]time.Duration{10, 5, 8, 15, 30}).Draw(t, "ttl") * time.Second,
		Work:   rapid.SampledFrom([]style{untilDeadline, sleepsItOut, polls, shortBounded, shortChecked, writes}).Draw(t, "work"),
		Before: rapid.Bool().Draw(t, "before"), After: rapid.Bool().Draw(t, "after"), Waits: rapid.Bool().Draw(t, "waits"),
	}
	l.Allowance = allowance(l.TTL, "allowance")
	if rapid.Bool().Draw(t, "has timeout") {
		l.Timeout = milliseconds(t, "timeout", 1200, 2000)
		l.FromReply = rapid.Bool().Draw(t, "from reply")
		l.After = l.After || l.FromReply && l.Work == shortChecked // or no time can pass before its check
	}
	if isLong := l.Work == untilDeadline || l.Work == polls; isLong && rapid.Bool().Draw(t, "renews") {
		if l.FromReply { // or the last deadline would end the wait for a reply before its timeout does
			l.TTL = max(l.TTL, 8*time.Second)
		}
		l.RenewTo = l.TTL * rapid.SampledFrom([]time.Duration{4, 3, 8, 24}).Draw(t, "quarters of the ttl") / 4
		l.RenewAllowance = allowance(l.RenewTo, "allowance of a renewal")
	}
	return l
}

var programs = rapid.Custom(func(t *rapid.T) program {
	pr := program{
		Transacts: rapid.Bool().Draw(t, "transacts"), SetsTTL: rapid.Bool().Draw(t, "sets ttl"),
		Drift: rapid.SampledFrom([]clock.Drift{5000, 200, 1000, 10_000}).Draw(t, "drift") * clock.PPM,
	}
	for _, name := range []string{"export", "import"}[:rapid.IntRange(1, 2).Draw(t, "leases")] {
		pr.Leases = append(pr.Leases, drawLease(t, name, pr.Drift))
	}
	if rapid.Bool().Draw(t, "has traffic") {
		pr.Traffic = milliseconds(t, "traffic", 700, 4000)
	}
	return pr
})

func (pr program) workload(at place) sim.Workload {
	return func(p *sim.Process) {
		k := at.dial(p, pr)
		var all sync.WaitGroup
		all.Go(func() { pr.holdLeases(p, k) })
		for n := 0; pr.Traffic > 0 && n < 6 && p.Context().Err() == nil; n++ {
			k.chat(p.Context(), "traffic")
			sleep(p.Context(), pr.Traffic)
		}
		all.Wait()
		<-p.Context().Done() // a peer goes on granting
	}
}

// measure returns the search plan of the margin's search, and its failure, if any.
func measure(t *testing.T, pr program, at place, options []sim.Option) (*searchplan.Plan, *outcome.Outcome) {
	// Some leases lack a margin. And a write is blamed on any section that its client is in, also one of another lease.
	options = append(options, simtest.Accept("two-holders"), simtest.Accept("lost-update"), simtest.Accept("stale-write"))
	options = append(options, pr.Form.options()...)
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(pr.workload(at))), Options: append(options, simtest.InBubble(t))})
	defer j.Close()
	sp := at.space.Drift(pr.Drift).Hosts(world.RulesOf(options...).Hosts...)
	if pr.Form == withRoles {
		sp = sp.Clients(3, 3)
	}
	if pr.SetsTTL {
		sp = sp.TTL(pr.Leases[0].TTL)
	}
	s := search.New(j, space.Space(sp), search.Config{})
	failure := s.Measure(func() bool { return true })
	if failure == nil && pr.MeetsRefuter {
		failure = s.Deepen(func() bool { return true })
	}
	return s.Coverage.Plan, failure
}

// meetsRefuter chooses some programs of each place and form, because the refuter costs several times as much as a measurement.
func meetsRefuter(seed int) bool { return testkit.IsLong() && seed%7 == 0 }

// rare are programs that a quick run has too. In 27, a holder that polls its deadline releases another lease after its last
// renewal. In 83, the holder asks its rival again after the reply that it counts from. In 121, a late rival still trusts a lease
// of its own.
var rare = []int{27, 83, 121}

// seedsBelow returns the seeds below a count, and the rare ones.
func seedsBelow(count int, rare []int) (seeds []int) {
	for seed := range max(count, slices.Max(rare)+1) {
		if seed < count || slices.Contains(rare, seed) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// seedsOf returns the seeds of the programs for the place with some number.
func seedsOf(place int) []int {
	all := seedsBelow(*perPlace*len(places), rare)
	return slices.DeleteFunc(all, func(seed int) bool { return seed%len(places) != place })
}

// The programs are examples of a rapid generator, so each has a seed with which it can be run alone.
func TestMarginIsTheArithmetic(t *testing.T) {
	machines.Need(t)
	for i, at := range places {
		t.Run(at.name, func(t *testing.T) {
			options := at.optionsFor(t)
			for _, seed := range seedsOf(i) {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					pr := programs.Example(seed)
					pr.MeetsRefuter = meetsRefuter(seed)
					plan, failure := measure(t, pr, at, options)
					if failure != nil {
						t.Fatalf("%+v\n%s", pr, report.Of(failure, "in the margin's search", nil))
					}
					compare(t, pr, at, plan)
				})
			}
		})
	}
}

// Four other leases are taken by the same lines, between the reply that the first counts from and its work.
func TestLeaseAmongOthers(t *testing.T) {
	machines.Need(t)
	pr := program{Drift: 1000 * clock.PPM, SetsTTL: true}
	for i, name := range []string{"export", "import", "mail", "purge", "sync"} {
		pr.Leases = append(pr.Leases, lease{
			Name: name, TTL: 10 * time.Second, Allowance: 100 * time.Millisecond, Work: untilDeadline,
			Timeout: 1500 * time.Millisecond, FromReply: true, Begins: time.Duration(i) * 20 * time.Millisecond,
		})
	}
	pr.Leases[0].Prepares = 200 * time.Millisecond
	at := placeNamed("host")
	plan, _ := measure(t, pr, at, at.optionsFor(t))
	compare(t, pr, at, plan)
}

// The holder counts from a reply that is much older than what is left of the lease when its work begins.
func TestLeaseThatIsNearlyOver(t *testing.T) {
	machines.Need(t)
	pr := program{Drift: 1000 * clock.PPM, Leases: []lease{{
		Name: "export", TTL: 30 * time.Second, Allowance: 100 * time.Millisecond, Work: untilDeadline,
		Timeout: 1500 * time.Millisecond, FromReply: true, After: true, FirstPrepares: 25 * time.Second,
	}}}
	at := placeNamed("host") // of a key, the search would know the TTL
	plan, _ := measure(t, pr, at, at.optionsFor(t))
	compare(t, pr, at, plan)
}

// compare holds the margin of each lease against the arithmetic. Exactly the exceptions must be without one.
func compare(t *testing.T, pr program, at place, all *searchplan.Plan) {
	drift := float64(pr.Drift/clock.PPM) / 1e6
	for _, l := range pr.Leases {
		own := searchplan.Plan{Entries: all.Where(func(e *searchplan.Entry) bool { return e.Name == l.Name })}
		got, want := own.Least(searchplan.Measured), l.margin(1-drift, 1+drift, at.waits)
		name, reason := t.Name()+" "+l.Name, searchplan.OK
		if unmeasured := own.Unmeasured(); len(unmeasured) > 0 {
			reason = unmeasured[0].Reason
		}
		switch {
		case reason != exceptions[name]:
			shown := coverage.Coverage{Plan: &own}
			t.Errorf("%q has searchplan.Reason %d, and the exceptions say %d: %v\nof %+v", name, reason, exceptions[name], shown.Margins(), pr)
		case reason != searchplan.OK:
		case got == nil:
			t.Errorf("%s is not in the plan\nof %+v", l.Name, pr)
		case (got.Rounded() - tooLarge[name] - want).Abs() > tolerance:
			t.Errorf("the margin of %s is %v, and not %v\nof %+v", l.Name, want, got.Rounded(), pr)
		}
	}
}
