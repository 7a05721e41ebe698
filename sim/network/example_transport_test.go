package network_test

import (
	"context"
	"fmt"
	"iter"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/network"
	"driftlock/sim/node"

	"github.com/jonboulle/clockwork"
)

// A world has true time, a network and servers. Only one goroutine may use it.
type world struct {
	trueTime *clockwork.FakeClock
	net      *network.Network
	servers  []*node.Server
}

func (w *world) now() int64 { return w.trueTime.Now().UnixNano() }

// carry lets true time pass until a message arrives, and reports whether it does so by the deadline.
func (w *world) carry(m network.Message, deadline int64) (arrived bool) {
	delivery := w.net.Send(w.now(), m)
	if delivery.Lost || delivery.Refused || delivery.At > deadline {
		w.trueTime.Advance(time.Duration(deadline - w.now()))
		return false
	}
	w.trueTime.Advance(time.Duration(delivery.At - w.now()))
	return true
}

// A transport connects one client to the servers. To stay short, it asks one server after the other.
type transport struct {
	*world
	client int
	sent   uint32 // how many requests each server has been sent
}

func (t *transport) Len() int     { return len(t.servers) }
func (t *transport) Close() error { return nil }

func (t *transport) Broadcast(_ context.Context, req redlock.Request, timeout time.Duration) iter.Seq[redlock.Reply] {
	return func(yield func(redlock.Reply) bool) {
		t.sent++
		var replies []redlock.Reply
		for server := range t.servers { // all of them, even if the caller stops at a quorum
			replies = append(replies, t.ask(server, req, t.now()+int64(timeout)))
		}
		for _, reply := range replies {
			if !yield(reply) {
				return
			}
		}
	}
}

func (t *transport) ask(server int, req redlock.Request, deadline int64) (reply redlock.Reply) {
	silence := redlock.Reply{Node: server, Err: redlock.ErrNoAnswer}
	message := network.Message{Client: t.client, Node: server, Nth: t.sent}
	if !t.carry(message, deadline) {
		return silence
	}
	t.servers[server].Execute(t.now(), &req, &reply)
	reply.Node, message.Reply = server, true
	if !t.carry(message, deadline) {
		return silence
	}
	return reply
}

// Packages network, node and clock make a small redlock.Transport, on which the real lock runs without the simulator.
// The servers' clocks are 1 % fast, and the clients' are 1 % slow. A drift factor of 0.01 is too small for that, so c2
// gets the lock while c1 still trusts it.
func Example_transport() {
	const seed, ms = 1, clock.Duration(time.Millisecond)
	path := network.Path{Delay: network.Delay{Law: network.Uniform, Min: 1 * ms, Max: 3 * ms}}
	config := network.Config{Request: path, Reply: path}
	ctx := context.Background()

	for _, factor := range []float64{0.01, 0.02} {
		trueTime := clockwork.NewFakeClockAt(time.Unix(0, 0))
		w := &world{
			trueTime: trueTime,
			net:      network.New(config, seed, []string{"c1", "c2"}, []string{"A", "B", "C"}),
		}
		for range 3 {
			w.servers = append(w.servers, node.NewServer(node.Config{}, (1*clock.Percent).Rate()))
		}
		acquire := func(client int) redlock.Token {
			slow := redlock.WithClock(clock.Drifting(trueTime, -1*clock.Percent))
			lock, err := redlock.Over(&transport{world: w, client: client}, slow, redlock.WithClockDriftFactor(factor))
			if err != nil {
				panic(err)
			}
			token, err := lock.TryAcquire(ctx, "k", 10*time.Second)
			if err != nil {
				panic(err)
			}
			return token
		}

		c1 := acquire(0)
		trueTime.Advance(9910 * time.Millisecond) // by now, 10 s have passed on the servers
		c2 := acquire(1)
		fmt.Printf("factor %v: c1 holds the lock: %v, c2 holds it: %v\n", factor, c1.Valid(), c2.Valid())
	}
	// Output:
	// factor 0.01: c1 holds the lock: true, c2 holds it: true
	// factor 0.02: c1 holds the lock: false, c2 holds it: true
}
