package network

import (
	"cmp"
	"driftlock/clock"
	"driftlock/sim/internal/base/prng"
	"math"
	"slices"
)

const million = 1_000_000

// A Network decides what happens to the messages of one run. It is not safe for concurrent use.
type Network struct {
	seed      uint64
	quietFrom int64    // from then on, nothing happens by chance
	links     [][]pair // by client and node
}

// A pair is the two links between a client and a node.
type pair struct{ request, reply link }

// A link carries messages in one direction.
type link struct {
	*Path
	cuts               []*Cut
	rules              []*Rule
	lossEnds, slowEnds int64 // until then, every message is lost, or is slow
}

// New returns the network of a run with this seed, between these machines. It panics if [Config.Check] returns an
// error, for example because a cut names an unknown machine.
func New(c Config, seed uint64, clients, nodes []string) *Network {
	if err := c.Check(clients, nodes); err != nil {
		panic(err)
	}
	return c.Between(seed, clients, nodes)
}

// Between is [New] for some of the machines of a configuration that [Config.Check] has accepted. It doesn't check c again,
// and ignores what c says about the other machines.
func (c Config) Between(seed uint64, clients, nodes []string) *Network {
	n := &Network{seed, cmp.Or(int64(c.QuietFrom), math.MaxInt64), make([][]pair, len(clients))}
	for i, client := range clients {
		n.links[i] = make([]pair, len(nodes))
		for j, node := range nodes {
			n.links[i][j] = pair{c.link(&c.Request, client, node), c.link(&c.Reply, node, client)}
		}
	}
	return n
}

func (c *Config) link(usual *Path, from, to string) link {
	l := link{Path: usual}
	if len(c.Paths) > 0 { // without this condition, a run takes 2 % longer: see Send
		if p, ok := c.Paths[from+">"+to]; ok {
			l.Path = &p
		}
	}
	for i := range c.Cuts {
		if cut := &c.Cuts[i]; cut.stops(from, to) {
			l.cuts = append(l.cuts, cut)
		}
	}
	for i := range c.Rules {
		if r := &c.Rules[i]; (r.From == "" || r.From == from) && (r.To == "" || r.To == to) {
			l.rules = append(l.rules, r)
		}
	}
	return l
}

// stops reports whether c stops messages from one machine to another.
func (c *Cut) stops(from, to string) bool {
	return slices.Contains(c.From, from) && slices.Contains(c.To, to) ||
		!c.OneWay && slices.Contains(c.From, to) && slices.Contains(c.To, from)
}

// overlaps reports whether c is in effect at some time from begin until end.
func (c *Cut) overlaps(begin, end int64) bool {
	return int64(c.At) < end && (c.For == 0 || begin < int64(c.At+c.For))
}

// A Message is a request from a client to a node, or the reply to it.
type Message struct {
	Client, Node int    // indexes in the lists that New got
	Nth          uint32 // the number of the request, from 1; each client counts for each node
	Reply        bool
}

// A Delivery says what happens to a message. Times are true time.
type Delivery struct {
	At      int64 // when it arrives, or when the client learns that it was refused
	Lost    bool  // it never arrives, and neither side learns that
	Refused bool  // it never arrives, and the client learns that
	Again   int64 // when a copy of it arrives; 0: there is no copy
}

// Send returns what happens to a message that is sent now. It delivers nothing: the caller lets the time pass, and hands
// the message over. Time must not go back from one call to the next.
//
// m.Nth must rise with each request from a client to a node, and a reply has the Nth of its request. The random choices
// are a hash of that number, so if it stays the same, each message takes the same time, and either all are lost or none.
func (n *Network) Send(now int64, m Message) Delivery {
	l, quiet := n.link(m), now >= n.quietFrom
	d := Delivery{At: add(now, l.delay(n.random(m, prng.RequestDelay), quiet))}
	// Most links are undisturbed. Without this condition, a run takes 2 % longer in "bench sim".
	if l.LossPPM+l.SlowPPM+len(l.cuts)+len(l.rules) > 0 {
		return n.disturb(d, now, m, l, quiet)
	}
	return d
}

// disturb applies losses, slowness, cuts and rules to the delivery of a message.
func (n *Network) disturb(d Delivery, now int64, m Message, l *link, quiet bool) Delivery {
	if !quiet {
		d.Lost = hits(now, n.random(m, prng.RequestLoss), l.LossPPM, l.LossFor, &l.lossEnds)
		if hits(now, n.random(m, prng.RequestSlow), l.SlowPPM, l.SlowFor, &l.slowEnds) {
			d.At = add(d.At, int64(l.SlowBy))
		}
	}
	for _, c := range l.cuts {
		if c.overlaps(now, now+1) {
			if c.Refuse && !m.Reply { // a reply that is refused is just lost
				return Delivery{Refused: true, At: now + n.links[m.Client][m.Node].roundTrip()}
			}
			d.Lost = true
		}
	}
	twice := false
	for _, r := range l.rules {
		if r.Nth == 0 || r.Nth == int(m.Nth) {
			d.At, d.Lost, twice = add(d.At, int64(r.Late)), d.Lost || r.Drop, twice || r.Twice
		}
	}
	if d.Lost {
		return Delivery{Lost: true}
	}
	if twice {
		d.Again = add(d.At, max(1, l.delay(n.random(m, prng.RequestCopy), quiet)))
	}
	return d
}

func (n *Network) link(m Message) *link {
	p := &n.links[m.Client][m.Node]
	if m.Reply {
		return &p.reply
	}
	return &p.request
}

func (l *link) delay(random uint64, quiet bool) int64 {
	if quiet {
		return int64(l.Delay.Min)
	}
	return l.Delay.sample(random)
}

// random returns 64 random bits for a message. Purpose is the one for requests.
func (n *Network) random(m Message, purpose prng.Purpose) uint64 {
	if m.Reply {
		purpose++ // ReplyDelay follows RequestDelay, and so on
	}
	return prng.Key(n.seed, purpose, uint64(m.Client), uint64(m.Node), uint64(m.Nth))
}

// hits draws whether a message is hit by a loss or a delay. It hits ppm of a million messages, and
// after each of them every message for a while: until ends, which it sets.
func hits(now int64, random uint64, ppm int, lasts clock.Duration, ends *int64) bool {
	if now < *ends {
		return true
	}
	hit := prng.Below(random, million) < int64(ppm)
	if hit {
		*ends = now + int64(lasts)
	}
	return hit
}

// RoundTrip returns the shortest time in which a request gets from a client to a node and the
// reply comes back. Ok is false if a cut separates them at some time from begin until end.
func (n *Network) RoundTrip(client, node int, begin, end int64) (ns int64, ok bool) {
	p := &n.links[client][node]
	cut := slices.ContainsFunc(slices.Concat(p.request.cuts, p.reply.cuts), func(c *Cut) bool { return c.overlaps(begin, end) })
	return p.roundTrip(), !cut
}

func (p *pair) roundTrip() int64 { return int64(p.request.Delay.Min + p.reply.Delay.Min) }

// LongestDelay returns the longest time that a message or its copy can take, or math.MaxInt64
// if there is no limit.
func (n *Network) LongestDelay() (longest int64) {
	for _, p := range slices.Concat(n.links...) {
		longest = max(longest, p.request.longestDelay(), p.reply.longestDelay())
	}
	return longest
}

func (l *link) longestDelay() int64 {
	delay := l.Delay.longest()
	total, twice := add(delay, int64(l.SlowBy)), false
	for _, r := range l.rules {
		total, twice = add(total, int64(r.Late)), twice || r.Twice
	}
	if twice {
		total = add(total, max(1, delay))
	}
	return total
}

// add returns a+b for numbers that are not negative, and at most math.MaxInt64.
func add(a, b int64) int64 {
	if sum := a + b; sum >= 0 {
		return sum
	}
	return math.MaxInt64
}
