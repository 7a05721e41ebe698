package check_test

import (
	"cmp"
	"context"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
)

// A voterKind says who grants a votedLease.
type voterKind string

const (
	byPeers voterKind = "peers" // a majority of the clients
	byFake  voterKind = "fake"  // on the server A
	byHost  voterKind = "host"  // the one called "arbiter"
)

// A votedLease is held by c1 alone, because promises need no rival. With only its first three fields, it is correct if its
// allowance is large enough.
type votedLease struct {
	by                voterKind
	length, allowance time.Duration

	isUnreported    bool // nobody calls p.Promises
	usesPackageTime bool
	usesHolds       bool          // the holder states its deadline, in place of a critical section
	timeout         time.Duration // of a request; 0: half of the lease
	rests           time.Duration // between two requests; 0: a quarter of the lease

	tick            time.Duration // a promise ends at a tick of the voter's clock, so it lasts up to that much less
	reportsShortest bool          // such a voter reports the least that a promise can last
	holdsBack       time.Duration // a voter waits so long before a renewal, and the holder counts that time too

	// These are mistakes.
	countsFromReply bool
	missesSuspends  bool          // the holder counts on a clock that stops in a suspend
	votesByDate     bool          // a voter counts on its wall clock
	startsIn        time.Duration // a voter waits so long before its first promise
	cutsFirstBy     time.Duration // a voter's first promise is so much shorter than a lease
}

// space returns the space for some number of clients.
func (l votedLease) space(clients int) sim.Space {
	sp := sim.Service().Clients(clients, clients).TTL(l.length)
	if l.by == byFake {
		return sp
	}
	return sp.Nodes(0, 0)
}

func (l votedLease) options() []sim.Option {
	if l.by == byHost {
		return []sim.Option{simtest.Host("arbiter", l.vote)}
	}
	return nil
}

func (l votedLease) work(p *sim.Process) {
	if p.Client() == "c1" {
		l.hold(p)
	} else if l.by == byPeers {
		l.vote(p)
	}
}

func (l votedLease) clockOf(p *sim.Process) clockwork.Clock {
	switch {
	case l.usesPackageTime:
		return clockwork.NewRealClock()
	case l.missesSuspends:
		return p.WallClock()
	}
	return p.Clock()
}

func (l votedLease) promise(p *sim.Process, to string, now time.Time) {
	if !l.isUnreported {
		p.Promises("leader", to, now.Add(l.length))
	}
}

// heldBack returns for how long the voters hold back the request of some true time. They grant the first one at once.
func (l votedLease) heldBack(sent time.Duration) time.Duration {
	if sent < l.length*3/8 {
		return 0
	}
	return l.holdsBack
}

// vote grants each request, by sending it back.
func (l votedLease) vote(p *sim.Process) {
	now := l.clockOf(p).Now
	if l.votesByDate {
		now = func() time.Time { return p.WallClock().Now().Round(0) }
	}
	if l.startsIn > 0 {
		p.Sleep(l.startsIn)
	}
	l.promise(p, "", now().Add(-l.cutsFirstBy))
	started := now()
	box := sim.OpenMailbox[time.Duration](p, "votes")
	for {
		from, round, err := box.Receive(p.Context())
		if err != nil {
			return
		}
		if wait := l.heldBack(round); wait > 0 {
			p.Sleep(wait)
		}
		switch {
		case l.reportsShortest:
			l.promise(p, from, now().Add(-l.tick))
		case l.tick > 0:
			l.promise(p, from, started.Add(now().Sub(started).Truncate(l.tick)))
		default:
			l.promise(p, from, now())
		}
		box.Send(from, round)
	}
}

func (l votedLease) hold(p *sim.Process) {
	clk := l.clockOf(p)
	if l.by == byPeers {
		l.promise(p, "", clk.Now())
	}
	var expiry clockwork.Timer
	leave := func() {}
	defer func() { leave() }()
	for p.Sleep(cmp.Or(l.rests, l.length/4)) == nil {
		began, wait := clk.Now(), l.heldBack(p.TrueTime())
		if !l.ask(p) {
			continue
		}
		if l.countsFromReply {
			began = clk.Now()
		}
		until := began.Add(wait + l.length - l.allowance)
		switch {
		case !clk.Now().Before(until):
		case l.usesHolds:
			p.Holds("leader", until)
		default:
			if expiry == nil || !expiry.Stop() {
				leave()
				leave = p.Critical("leader")
			}
			expiry = clk.AfterFunc(clk.Until(until), leave)
		}
	}
}

// ask reports whether the lease was granted.
func (l votedLease) ask(p *sim.Process) bool {
	ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), cmp.Or(l.timeout, l.length/2))
	defer cancel()
	switch l.by {
	case byFake:
		isGranted, _ := sim.Call(ctx, p, "A", "Renew", func(now time.Time) (bool, error) {
			l.promise(p, "c1", now)
			return true, nil
		})
		return isGranted
	case byHost:
		return gathersVotes(ctx, p, []string{"arbiter"}, 1)
	}
	others := p.Peers()[1:]
	return gathersVotes(ctx, p, others, len(p.Peers())/2) // with its own vote, that is a majority
}

func gathersVotes(ctx context.Context, p *sim.Process, voters []string, needed int) bool {
	box, round := sim.OpenMailbox[time.Duration](p, "votes"), p.TrueTime()
	for _, voter := range voters {
		box.Send(voter, round)
	}
	var granted []string
	for len(granted) < needed {
		from, answered, err := box.Receive(ctx)
		if err != nil {
			return false
		}
		if answered == round && !slices.Contains(granted, from) {
			granted = append(granted, from)
		}
	}
	return true
}
