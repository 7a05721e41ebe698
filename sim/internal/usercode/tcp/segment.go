package tcp

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

const loopbackDelay = int64(10 * time.Microsecond)

// A kind is what a segment is for, as the trace calls it.
type kind string

const (
	connect kind = "SYN"
	accept  kind = "SYN-ACK"
	data    kind = "data"
	finish  kind = "FIN"
	refusal kind = "RST"
)

// A segment has all the data of one write.
type segment struct {
	kind          kind
	from          *Socket
	seq           int
	data          []byte
	tag           any
	fault         scenario.Aimed
	tries         int
	refused       *segment // of a refusal: what it answers
	sent, arrives int64    // when it was first sent, and when it arrives if that is known
}

// A route counts segments. Only the first tries of data are numbered from 1, so that a rule about the third message is
// about the third write.
type route struct {
	from, to int
	isWrite  bool
}

const firstOther = 2 << 30

// send sends a segment when the step is over. Those of one step leave in the order of their sockets, because servers
// keep their connections in maps with pointer keys, and close them in that order.
func (s *Socket) send(k kind, b []byte) {
	n := s.network
	if n.over {
		return
	}
	g := &segment{kind: k, from: s, seq: s.nextOut, data: b, tag: s.Tag, sent: n.cluster.Now}
	if k != connect {
		s.nextOut++
	}
	if k == data {
		g.fault, s.fault, s.last = s.fault, scenario.Aimed{}, g
	}
	if n.outgoing = append(n.outgoing, g); len(n.outgoing) == 1 {
		n.atRest(n.flush)
	}
}

func (n *Network) flush() {
	outgoing := n.outgoing
	n.outgoing = nil
	slices.SortStableFunc(outgoing, func(a, b *segment) int { return cmp.Compare(a.from.nth, b.from.nth) })
	for _, g := range outgoing {
		g.transmit()
	}
}

func (g *segment) transmit() {
	s, c := g.from, g.from.network.cluster
	if s.network.over {
		return
	}
	if g.fault.Kind == fault.Silence {
		s.silent, s.peer.silent = true, true
	}
	switch delivery := g.drawDelivery(); {
	case s.silent && g.kind == finish && s.Dialled: // no code could get rid of what the server keeps for it
		s.abort()
	case s.silent:
		g.note(history.LostOnWay)
		s.swallow()
	case g.fault.Kind != "" && fault.Aimed(g.fault.Kind).Drops():
		g.note(history.LostOnWay)
		s.abort()
	case delivery.Refused:
		g.note(history.RefusedByHost)
		c.Schedule(delivery.At, s.reset)
	case delivery.Lost || g.receiverIsDown():
		g.note(history.LostOnWay)
		g.retry()
	case g.fault.Kind == fault.ResetAfter:
		g.arrives = delivery.At
		g.note(g.arrives)
		c.Schedule(g.arrives, g.arrive)
		c.Schedule(g.arrives+int64(g.fault.For), s.peer.abort)
	default:
		g.arrives = max(delivery.At, g.sent+int64(g.fault.For)) // the fault may make it late
		if g.kind == data {
			s.dataArrives = max(s.dataArrives, g.arrives)
		}
		g.note(g.arrives)
		c.Schedule(g.arrives, g.arrive)
	}
}

// drawDelivery counts the segment, and returns what the network does with it.
func (g *segment) drawDelivery() network.Delivery {
	s, n := g.from, g.from.network
	if s.Other == s.Client.ID {
		return network.Delivery{At: n.cluster.Now + loopbackDelay}
	}
	m := network.Message{Client: s.Client.ID, Node: s.Other}
	if !s.Dialled {
		m = network.Message{Client: s.Other, Node: s.Client.ID, Reply: true}
	}
	r := route{s.Client.ID, s.Other, g.kind == data && g.tries == 0}
	n.sent[r]++
	m.Nth = n.sent[r]
	if !r.isWrite {
		m.Nth += firstOther
	}
	return n.links.Send(n.cluster.Now, m)
}

func (g *segment) receiverIsDown() bool {
	s := g.from
	return s.Other != s.Client.ID && s.network.cluster.Current(s.Other).Dead
}

// arrive hands the segment to the other machine.
func (g *segment) arrive() {
	switch peer := g.from.peer; {
	case g.receiverIsDown():
		g.retry()
	case g.kind == refusal:
		peer.reset()
	case g.kind == connect:
		g.connect()
	case peer.Client.Dead, peer.err != nil, peer.closed && g.kind != finish:
		g.refuse()
	case g.kind == data && peer.readShut && peer.shut:
		peer.abort()
	default:
		peer.receive(g)
	}
}

// connect makes a connection, if something listens.
func (g *segment) connect() {
	s, n := g.from, g.from.network
	there := s.Client
	if s.Other != there.ID {
		there = n.cluster.Current(s.Other)
	}
	l := n.listener(there, *s.Remote)
	if l == nil {
		g.refuse()
		return
	}
	peer := n.newSocket(there, *l.reported(*s.Remote))
	s.peer, peer.peer, peer.established = peer, s, true
	peer.Remote, peer.Other, peer.Address = l.reported(*s.Local), s.Client.ID, s.Address
	peer.send(accept, nil)
	l.backlog = append(l.backlog, peer)
	l.wake()
}

// refuse lets the other machine answer that it has no such connection.
func (g *segment) refuse() {
	s := g.from
	other := &Socket{
		Client: s.network.cluster.Current(s.Other), Other: s.Client.ID, Dialled: !s.Dialled, network: s.network, peer: s,
	}
	(&segment{kind: refusal, from: other, refused: g}).transmit()
}

// receive takes the segments in their order. The end of a connection keeps its distance from the data that has held it
// up, as behind a proxy. Otherwise a server would drop each late request whose sender has given up.
func (s *Socket) receive(g *segment) {
	if s.early == nil {
		s.early = map[int]*segment{}
	}
	s.early[g.seq] = g
	for next := s.early[s.nextIn]; next != nil; next = s.early[s.nextIn] {
		delete(s.early, s.nextIn)
		if c := s.network.cluster; next.kind == finish && next != g {
			c.Schedule(c.Now+next.sent-g.sent, func() { s.receive(next) })
			return
		}
		s.nextIn++
		s.established, s.eof = true, s.eof || next.kind == finish
		if next.kind == data {
			s.in.Write(next.data)
			s.Received = next.tag
		}
		s.wake()
	}
}

func (g *segment) note(arrives int64) {
	s, c, text := g.from, g.from.network.cluster, string(g.kind)
	if g.kind == data {
		text = Describe(g.data)
	}
	c.Note(&history.Event{
		Kind: history.Carried, Client: int16(s.Client.ID), Node: int16(c.Scenario.PlaceOf(s.Other)), Proc: -1,
		Note: c.History.Number(text), Value: arrives,
	})
}

// Describe returns the first line of some data if that is text, and otherwise its length.
func Describe(b []byte) string {
	const shortest, longest = 3, 72
	if BeginsTLS(b) {
		return "a TLS handshake"
	}
	line, _, _ := bytes.Cut(b[:min(len(b), longest)], []byte("\n"))
	line = bytes.TrimSuffix(line, []byte("\r"))
	if len(line) < shortest || bytes.ContainsFunc(line, func(r rune) bool { return r < ' ' || r > '~' }) {
		return fmt.Sprint(len(b), " bytes")
	}
	return fmt.Sprintf("%q", line)
}

// BeginsTLS reports whether data begins with a handshake record of TLS.
func BeginsTLS(b []byte) bool { return bytes.HasPrefix(b, []byte{0x16, 0x03}) }
