// Package peers is the example of docs/peers.md. Peers elect a leader, which keeps its lease with heartbeats.
package peers

import (
	"context"
	"slices"
	"sync"
	"time"

	"driftlock/clock"

	"github.com/jonboulle/clockwork"
)

// Lease is for how long a peer that has granted a request backs nobody else.
const Lease = 4 * time.Second

// heartbeat is the time between two requests of a leader.
const heartbeat = Lease / 4

// A Message is a Request or a Grant.
type Message any

// A Request asks for the lease, or renews it.
type Request struct{ Round int }

// A Grant answers the Request of that round.
type Grant struct{ Round int }

// A Transport may lose, delay and reorder messages.
type Transport interface {
	Send(to string, m Message)
	Receive(ctx context.Context) (from string, m Message, err error)
}

// A Disk has what a peer keeps across a restart.
type Disk struct {
	Round int // the last that it has used. A late grant must not count for a new request
}

// A Peer votes, and stands for election.
type Peer struct {
	Name      string
	Peers     []string      // all of them, itself included
	Allowance time.Duration // how long before the end of its lease a leader stops
	Clock     clockwork.Clock
	Transport Transport
	Disk      *Disk

	OnPromise func(to string, until time.Time) // is told of each promise; "" is nobody
	Lead      func(term context.Context)       // does the leader's work until term ends

	backs      string
	backsUntil time.Time

	asked   time.Time       // when it sent its last request
	granted map[string]bool // who has granted that request

	expiry clockwork.Timer // ends the term
	term   context.Context
	work   sync.WaitGroup
}

// Run takes part in elections until ctx ends.
func (p *Peer) Run(ctx context.Context) {
	defer p.work.Wait()
	p.promise("") // it may have backed another peer before a restart
	for ctx.Err() == nil {
		p.stand()
		p.serve(ctx)
	}
}

// promise backs a peer for one lease, unless an earlier promise rules that out.
func (p *Peer) promise(to string) bool {
	now := p.Clock.Now()
	if to != p.backs && now.Before(p.backsUntil) {
		return false
	}
	p.backs, p.backsUntil = to, now.Add(Lease)
	p.OnPromise(to, p.backsUntil)
	return true
}

// stand sends a request if the peer leads, or has heard of no leader. Each peer waits for another time, so that they don't split the vote.
func (p *Peer) stand() {
	leads := p.term != nil && p.term.Err() == nil
	patience := time.Duration(slices.Index(p.Peers, p.Name)) * 2 * heartbeat
	if !leads && p.Clock.Since(p.backsUntil) < patience || !p.promise(p.Name) {
		return
	}
	p.Disk.Round++
	p.asked, p.granted = p.Clock.Now(), map[string]bool{p.Name: true}
	for _, to := range p.Peers {
		if to != p.Name {
			p.Transport.Send(to, Request{p.Disk.Round})
		}
	}
}

// serve handles messages until the next heartbeat is due.
func (p *Peer) serve(ctx context.Context) {
	untilHeartbeat, cancel := clock.WithTimeout(ctx, p.Clock, heartbeat)
	defer cancel()
	for {
		from, m, err := p.Transport.Receive(untilHeartbeat)
		if err != nil {
			return
		}
		p.handle(ctx, from, m)
	}
}

func (p *Peer) handle(ctx context.Context, from string, m Message) {
	switch m := m.(type) {
	case Request:
		if p.promise(from) {
			p.Transport.Send(from, Grant(m))
		}
	case Grant:
		if m.Round != p.Disk.Round || p.granted == nil {
			return
		}
		p.granted[from] = true
		if len(p.granted) == len(p.Peers)/2+1 {
			p.leadUntil(ctx, p.asked.Add(Lease-p.Allowance))
		}
	}
}

// leadUntil begins a term, or extends the current one.
func (p *Peer) leadUntil(ctx context.Context, deadline time.Time) {
	left := p.Clock.Until(deadline)
	if left <= 0 {
		return
	}
	if p.expiry != nil && p.expiry.Stop() {
		p.expiry.Reset(left)
		return
	}
	term, resign := context.WithCancel(ctx)
	p.term, p.expiry = term, p.Clock.AfterFunc(left, resign)
	p.work.Go(func() { p.Lead(term) })
}
